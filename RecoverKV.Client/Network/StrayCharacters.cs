namespace RecoverKV.Client.Network;

/// <summary>Characters that editors, wikis and chats put into text, and that a reader overlooks.</summary>
internal static class StrayCharacters
{
    /// <summary>Whether it is a byte order mark, a zero-width space, a soft hyphen or a mark of direction. The joiners
    /// are left out, because emoji and several scripts need them.</summary>
    internal static bool IsInvisible(char c) => c is '\uFEFF' or '\u200B' or '\u2060' or '\u00AD' or '\u200E'
        or '\u200F' or (>= '\u202A' and <= '\u202E') or (>= '\u2066' and <= '\u2069');

    /// <summary>Whether it is white space or invisible.</summary>
    internal static bool IsBlank(char c) => char.IsWhiteSpace(c) || IsInvisible(c);

    /// <summary>Whether a word processor writes it in place of a double quote.</summary>
    internal static bool IsDoubleQuote(char c) =>
        c is (>= '\u201C' and <= '\u201F') or '\u00AB' or '\u00BB' or '\u2033' or '\uFF02';

    /// <summary>Whether a text has a typographic quote at this index. After a letter or a digit, a single quote is an
    /// apostrophe.</summary>
    internal static bool IsQuoteAt(string text, int index) => IsDoubleQuote(text[index])
        || IsSingleQuote(text[index]) && (index == 0 || !char.IsLetterOrDigit(text[index - 1]));

    /// <summary>Whether a word processor writes it in place of one or two hyphens.</summary>
    internal static bool IsDash(char c) => c is (>= '\u2010' and <= '\u2015') or '\u2212';

    /// <summary>The text without white space and invisible characters at its ends.</summary>
    internal static string Trim(string text)
    {
        var rest = text.AsSpan();
        while (rest is [var first, ..] && IsBlank(first)) rest = rest[1..];
        while (rest is [.., var last] && IsBlank(last)) rest = rest[..^1];
        return rest.ToString();
    }

    /// <summary>Describes a character for an error message, such as "a no-break space (U+00A0)".</summary>
    internal static string Name(char c) => c switch
    {
        ' ' => "a space",
        '\t' => "a tab",
        '\r' => "a carriage return",
        '\n' => "a line break",
        '\uFEFF' => "a byte order mark",
        '\u00A0' or '\u202F' => "a no-break space",
        '"' or '\'' => "a quote",
        _ when char.IsWhiteSpace(c) => "a special space",
        _ when IsInvisible(c) || char.IsControl(c) => "an invisible character",
        _ when IsDoubleQuote(c) || IsSingleQuote(c) => "a typographic quote",
        _ when IsDash(c) => "a typographic dash",
        _ => "a character that is not ASCII",
    } + $" (U+{(int)c:X4})";

    /// <summary>
    /// Describes a character that was probably added to a name or a password by accident, such as "ends with a space
    /// (U+0020)". Returns null if there is none.
    /// </summary>
    internal static string? Find(string text)
    {
        if (text is [var first, ..] && IsBlank(first)) return $"starts with {Name(first)}";
        if (text is [.., var last] && IsBlank(last)) return $"ends with {Name(last)}";
        foreach (var c in text)
        {
            if (IsInvisible(c) || c is '\r' or '\n' or '\0' or '\u00A0' or '\u202F') return $"contains {Name(c)}";
        }

        return null;
    }

    /// <summary>What to append to the message of a failed login; empty if nothing is suspicious.</summary>
    internal static string LoginHint(string user, string password) =>
        Find(user) is { } inName ? $"; the user name {inName}"
        : Find(password) is { } inPassword ? $"; the password {inPassword}"
        : "";

    private static bool IsSingleQuote(char c) =>
        c is (>= '\u2018' and <= '\u201B') or '\u00B4' or '\u2032' or '\u2039' or '\u203A' or '\uFF07';
}
