using System.CommandLine;
using System.CommandLine.Parsing;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Commands;

/// <summary>Refuses an option whose hyphens a word processor has turned into a dash. As an argument it could be the end
/// of a range, and a delete would then remove nearly every key after the first.</summary>
internal static class PastedOptions
{
    /// <exception cref="UsageException">An argument before <c>--</c> is such an option.</exception>
    public static void Check(ParseResult parsed)
    {
        var words = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash).Select(token => token.Value);
        foreach (var word in words.Where(word => word is [var first, _, ..] && StrayCharacters.IsDash(first)))
        {
            var name = string.Concat(word.Split('=')[0].Select(c => StrayCharacters.IsDash(c) ? '-' : c)).Trim('-');
            if (CommandTree.OptionNames(parsed.CommandResult.Command).Contains($"--{name}"))
                throw new UsageException(
                    $"an option starts with {StrayCharacters.Name(word[0])}; write --{name}, or put -- before a key or "
                    + "value that looks like it");
        }
    }
}
