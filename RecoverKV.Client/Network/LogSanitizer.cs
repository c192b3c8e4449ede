using System.Globalization;
using System.Text;

namespace RecoverKV.Client.Network;

/// <summary>Makes untrusted text safe for a log or a terminal.</summary>
internal static class LogSanitizer
{
    /// <summary>Replaces unprintable characters with "?", and any text beyond the length limit with "...".</summary>
    internal static string Clean(string text, int limit)
    {
        var clean = new StringBuilder();
        foreach (var rune in text.EnumerateRunes())
        {
            if (clean.Length >= limit) return clean.Append("...").ToString();
            var isShown = Rune.GetUnicodeCategory(rune) is not (UnicodeCategory.Control or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
                or UnicodeCategory.OtherNotAssigned or UnicodeCategory.PrivateUse or UnicodeCategory.Surrogate);
            clean.Append(isShown ? rune.ToString() : "?");
        }

        return clean.ToString();
    }
}
