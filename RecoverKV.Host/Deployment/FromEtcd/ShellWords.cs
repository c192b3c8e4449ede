using System.Text;
using System.Text.RegularExpressions;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>Splits text as a shell or systemd does, with quotes, comments and continued lines. It expands nothing.
/// </summary>
internal static partial class ShellWords
{
    /// <summary>The words of each line that has any.</summary>
    /// <exception cref="FormatException">A quote is not closed.</exception>
    public static IEnumerable<List<string>> Lines(string text)
    {
        text = CommentsAfterContinuation.Replace(text.ReplaceLineEndings("\n") + "\n", "");
        List<string> words = [];
        StringBuilder? word = null;
        var quote = '\0';
        for (var at = 0; at < text.Length; at++)
        {
            var next = text[at];
            if (next == '\\' && quote != '\'' && at + 2 < text.Length)
            {
                if (text[++at] != '\n') (word ??= new()).Append(text[at]);
            }
            else if (quote != '\0')
            {
                if (next == quote) quote = '\0';
                else word!.Append(next);
            }
            else if (next is '"' or '\'')
            {
                (quote, word) = (next, word ?? new());
            }
            else if (word is null && (next == '#' || next == ';' && words is []))
            {
                at = text.IndexOf('\n', at) - 1;
            }
            else if (!char.IsWhiteSpace(next))
            {
                (word ??= new()).Append(next);
            }
            else
            {
                if (word is not null) words.Add(word.ToString());
                word = null;
                if (next != '\n' || words is []) continue;
                yield return words;
                words = [];
            }
        }

        if (quote != '\0') throw new FormatException($"a {quote} is not closed");
    }

    // For systemd, the line goes on after them.
    [GeneratedRegex(@"(?<=\\\n)([ \t]*[#;].*\n)+")]
    private static partial Regex CommentsAfterContinuation { get; }
}
