using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands.Options;

/// <summary>Reads lease ids. We print them in decimal, and <c>etcdctl</c> as 16 hexadecimal digits.</summary>
internal static class LeaseIds
{
    public const string Spellings = "a decimal number, 0x and a hexadecimal one, or etcdctl's 16 hexadecimal digits";

    private const int EtcdLength = 16;

    /// <summary>The id, or null. It is negative for a key's own TTL.</summary>
    public static long? Parse(string text) => text switch
    {
        ['0', 'x' or 'X', .. var digits] => Hexadecimal(digits),
        ['-', '0', ..] when text.Length == EtcdLength => -Hexadecimal(text[1..]),
        { Length: EtcdLength } when text[0] == '0' || text.Any(char.IsAsciiLetter) => Hexadecimal(text),
        _ => long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var id) ? id : null,
    };

    /// <summary>The ids of a command, as they were written.</summary>
    public static IEnumerable<string> Given(ParseResult parsed) => parsed.CommandResult.Children
        .Where(result => result is OptionResult { Option: IdOption } or ArgumentResult { Argument: IdArgument })
        .SelectMany(result => result.Tokens, (_, token) => token.Value);

    /// <summary>16 digits without a leading zero are read as decimal. This refuses them if <c>etcdctl</c> prints an
    /// existing lease in the same way.</summary>
    public static async Task RefuseAmbiguousAsync(
        IEnumerable<string> given, RecoverKvClient client, CancellationToken cancellation)
    {
        foreach (var text in given.Distinct())
        {
            if (text is not [not '0', ..] || text.Length != EtcdLength || !text.All(char.IsAsciiDigit)) continue;
            if (Hexadecimal(text) is { } other && await ExistsAsync(other))
                throw new UsageException(
                    $"the lease ID {text} is ambiguous: write 0x{text} for the lease that etcdctl prints like this, "
                    + $"or 0x{Parse(text):x} for the decimal number");
        }

        async Task<bool> ExistsAsync(long id)
        {
            try
            {
                return await client.GetLeaseAsync(id, cancellation) is not null;
            }
            catch (PermissionDeniedException)
            {
                // It has keys that the user may not read.
                return true;
            }
        }
    }

    private static long? Hexadecimal(string digits) =>
        long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id) && id >= 0
            ? id
            : null;

    public sealed class IdOption(string name) : Option<long>(name);

    public sealed class IdArgument() : Argument<long>("ID");
}
