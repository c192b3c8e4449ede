namespace RecoverKV.Client;

/// <summary>The name of a key space. It is a DNS label, so it is safe in a path, a URL and a host name.</summary>
internal static class SpaceName
{
    /// <summary>The space of a client that names none.</summary>
    internal const string Default = "default";

    /// <summary>How a node's refusal of an unknown space starts.</summary>
    internal const string Unknown = "there is no key space";

    internal static bool IsValid(string name) => name is { Length: <= 63 } and [not '-', ..] and [.., not '-']
        && name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');

    /// <summary>Why a name is invalid; null if it is not.</summary>
    internal static string? Check(string name) => IsValid(name) ? null
        : $"\"{Printable.Excerpt(name, 80)}\" is not a valid name for a key space: expected 1 to 63 lower-case "
            + "letters, digits and inner hyphens";
}
