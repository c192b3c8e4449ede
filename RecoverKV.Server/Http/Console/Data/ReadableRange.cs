using RecoverKV.Client;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>A range as the page shows it: in a permission, or to a user who may read only some keys.</summary>
/// <param name="Kind">How it is shown: <c>key</c>, <c>prefix</c> or <c>range</c>.</param>
/// <param name="From">Its first key.</param>
/// <param name="To">The key after its last one; null if it has no end.</param>
/// <param name="Prefix">A prefix of all its keys, under which the page lists it.</param>
internal sealed record ReadableRange(string Kind, string From, string? To, string Prefix)
{
    public static ReadableRange Of(KeyRange range)
    {
        var from = KeyText.Of(range.From.Span);
        if (range.To is not { } end) return new("range", from, null, "");
        var kind = range.IsPrefix ? "prefix" : range.HasBoundsOf(KeyRange.Only(new Key(range.From))) ? "key" : "range";
        var common = range.From.Span[..range.From.Span.CommonPrefixLength(end.Span)];
        return new(kind, from, KeyText.Of(end.Span), range.IsPrefix ? from : KeyText.Of(common));
    }
}
