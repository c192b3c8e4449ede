using System.Globalization;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Differential;

/// <summary>Requests and answers as text with all that counts: what is compared, and shown where it differs.</summary>
internal static class Words
{
    public static string Of(Request request) => As(request.User) + request switch
    {
        Request.Operate m => Of(m.Operation),
        Request.Order { Command: GrantLease m } => $"grant lease {m.Lease} of {m.TimeToLive} ms",
        Request.Order { Command: RevokeLease m } => $"revoke lease {m.Lease}",
        Request.Order { Command: Compact m } => $"compact to {m.Revision}",
        Request.ShowLease m => $"show lease {m.Lease}",
        Request.Auth m => $"auth/{m.Path} {m.Body.ToJsonString()}",
        _ => "list leases",
    };

    public static string As(string? user) => If(user != Request.Root, $"as {user ?? "nobody"}: ");

    public static string Of(WatchRequest m) =>
        $"watch {m.Id} of {Of(m.Range)}{If(m.From > 0, $" from {m.From}")}{If(m.Previous, ", with versions before")}"
        + $"{If(m.WithoutPuts, ", without puts")}{If(m.WithoutDeletes, ", without deletions")}";

    public static string Of(Answer answer) => answer switch
    {
        { Refusal: { } refusal } => $"refused: {refusal}",
        { Outcome: { } outcome } => $"revision {answer.Revision}: {Of(outcome)}",
        { Leases: { } leases } => $"revision {answer.Revision}: leases {List(leases, Of)}",
        _ => $"revision {answer.Revision}",
    };

    public static string Of(Told told) => told switch
    {
        { Refusal: { } refusal } => $"refused: {refusal}",
        { Compacted: > 0 } => $"{List(told.Changes, Of)}, then history begins with {told.Compacted}",
        _ => List(told.Changes, Of),
    };

    private static string Of(TransactionOperation operation) => operation switch
    {
        TransactionOperation.Put m =>
            $"put {Of(m.Key)} = {Of(m.Value)}{If(m.Lease != 0, $", lease {m.Lease}")}{If(m.KeepValue, ", keep value")}"
            + $"{If(m.KeepLease, ", keep lease")}{If(m.ReturnPrevious, ", with version before")}",
        TransactionOperation.Delete m =>
            $"delete {Of(m.Range)}{If(m.ReturnPrevious, ", with versions before")}",
        TransactionOperation.Read m => Of(m.Query),
        TransactionOperation.Nested { Transaction: var m } =>
            $"if {List(m.Conditions, Of)} then {List(m.Then, Of)} else {List(m.Else, Of)}",
        _ => throw new InvalidOperationException("an operation of unknown kind"),
    };

    private static string Of(RangeQuery m) =>
        $"read {Of(m.Range)}{If(m.Revision != 0, $" at {m.Revision}")}{If(m.Limit != 0, $", limit {m.Limit}")}"
        + $"{If(m.SortBy != SortTarget.Key, $", by {m.SortBy}")}{If(m.Descending, ", descending")}"
        + $"{If(m.KeysOnly, ", keys only")}{If(m.CountOnly, ", count only")}"
        + $"{Bounds("put last", m.MinModRevision, m.MaxModRevision)}"
        + $"{Bounds("created", m.MinCreateRevision, m.MaxCreateRevision)}";

    private static string Bounds(string what, long low, long high) =>
        If(low != 0 || high != 0, $", {what} in {If(low != 0, $"{low}")}..{If(high != 0, $"{high}")}");

    private static string Of(Condition m) =>
        $"{m.Target} of {Of(m.Range)} {m.Comparison} "
        + (m.Target == ConditionTarget.Value ? Of(m.Value) : m.Number.ToString(CultureInfo.InvariantCulture));

    private static string Of(OperationOutcome m) => m.Transaction is { } transaction
        ? $"{If(!transaction.Succeeded, "not ")}succeeded {List(transaction.Outcomes, Of)}"
        : $"{List(m.Items, Of)} of {m.Count}{If(m.More, ", more")}";

    public static string Of(WatchChange m) =>
        $"{If(m.Item.Version == 0, "deleted ")}{Of(m.Item)}{(m.Previous is { } before ? $" was {Of(before)}" : "")}";

    private static string Of(KeyValue m) =>
        $"{Of(m.Key)}={Of(m.Value)} (created {m.CreateRevision}, put {m.ModRevision}, version {m.Version}, "
        + $"lease {m.Lease})";

    private static string Of(LeaseState m) => $"{m.Lease} of {m.TimeToLive} ms {List(m.Keys, Of)}";

    private static string Of(KeyRange range) => range.Single is { } key
        ? Of(key)
        : $"[{Of(range.From)}, {(range.To is { } to ? Of(to) : "…")})";

    private static string Of(Key key) => Of(key.Bytes);

    // Bytes that are no letters as numbers.
    private static string Of(ReadOnlyMemory<byte> bytes)
    {
        // The whole responses are compared too wherever values are large.
        if (bytes.Length > 100) return $"{Of(bytes[..4])}… ({bytes.Length} bytes)";
        var text = new StringBuilder("'");
        foreach (var b in bytes.Span)
        {
            if (char.IsAsciiLetterOrDigit((char)b)) text.Append((char)b);
            else text.Append('\\').Append(b.ToString("x2", CultureInfo.InvariantCulture));
        }

        return text.Append('\'').ToString();
    }

    private static string List<T>(IEnumerable<T> items, Func<T, string> words) =>
        $"[{string.Join("; ", items.Select(words))}]";

    private static string If(bool condition, string text) => condition ? text : "";
}
