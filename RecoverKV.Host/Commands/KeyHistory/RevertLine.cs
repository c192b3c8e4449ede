using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Options;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary>Writes a <c>revert</c> that a person can paste, for the cluster that a command has used.</summary>
internal static class RevertLine
{
    public static string Of(CommandContext context, ParseResult parsed, Key key, bool isPrefix, string target)
    {
        // Shells disagree on how to quote the other keys, and Windows has two of them.
        var text = Encoding.UTF8.GetString(key.Bytes.Span);
        var isText = !text.StartsWith('-') && text.All(
            c => ShellWord.IsPlain(c) || !OperatingSystem.IsWindows() && c is >= ' ' and <= '~' and not ('\'' or '\\'));
        var named = isText ? Quote(text) : $"{Convert.ToHexStringLower(key.Bytes.Span)} --hex";
        var line = $"revert {(key.Length == 0 ? AllKeys.Name : isPrefix ? $"{named} --prefix" : named)} {target}";
        return context.ShellSpace is null ? string.Join(' ', ["recoverkv", line, .. Connection(parsed)]) : line;
    }

    // A variable may have been set for one command only. No option holds a password.
    private static IEnumerable<string> Connection(ParseResult parsed)
    {
        var given = parsed.CommandResult.Children.OfType<OptionResult>().Where(option => !option.Implicit)
            .ToDictionary(option => option.Option.Name, option => option.Tokens is [.., var last] ? last.Value : "");
        var namesProfile = given.GetValueOrDefault(Profile.Option) is not (null or Profile.None);
        string[] inherited = namesProfile ? [] : ["--contact", "--cacert", "--cert", "--key", Profile.Option];
        foreach (var name in inherited.Append("--user").Append(SpaceOption.Name))
        {
            // As an option, a profile would lend its certificate to the cluster of another CA.
            if (name == Profile.Option && given.ContainsKey("--cacert")) continue;
            if (Environment.GetEnvironmentVariable($"RECOVERKV_{name[2..].ToUpperInvariant()}") is [_, ..] value)
                given.TryAdd(name, value);
        }

        foreach (var name in CommandTree.ConnectionOptions)
            if (given.TryGetValue(name, out var value) && value != "-") yield return $"{name} {Quote(value)}";
        if (given.ContainsKey(UserArguments.WithoutTls)) yield return UserArguments.WithoutTls;
    }

    private static string Quote(string text) => Printable.Escape(ShellWord.Local(text));
}
