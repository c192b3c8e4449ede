using System.Text.RegularExpressions;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Connection;

/// <summary>
/// An <see cref="EndpointList"/> followed by settings, such as <c>kv1,kv2;Space=shop;User=app;Password="a;b"</c>. Any
/// part of a malformed string may belong to the password, so no error here quotes a string that has settings.
/// </summary>
internal static partial class ConnectionStrings
{
    private const string Endpoints = "Endpoints", Space = "Space", User = "User", Password = "Password",
        Authority = "Tls.Authority", Certificate = "Tls.Certificate", Key = "Tls.Key", Zone = "Zone",
        WithoutTls = "AllowPasswordWithoutTls";

    private static readonly string[] s_names =
        [Endpoints, Space, User, Password, Authority, Certificate, Key, Zone, WithoutTls];

    /// <summary>Returns the contact points, and the options with the string's settings added.</summary>
    /// <exception cref="ArgumentException">The string is malformed, or contradicts the options.</exception>
    internal static (string[] Endpoints, RecoverKvClientOptions Options) Parse(
        string endpoints, RecoverKvClientOptions? options)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        options ??= new();
        if (!endpoints.Contains('='))
        {
            var contacts = EndpointList.Parse(endpoints);
            return endpoints.Contains(';') && PasswordAsHost().IsMatch(endpoints)
                ? throw Invalid($"{Password} has no =; write a host of that name in lower case and with its port")
                : (contacts, options);
        }

        var settings = Settings(endpoints);
        if (Get(Space) is { } space && !SpaceName.IsValid(space))
            throw Invalid($"{Space} must have 1 to 63 lower-case letters, digits and inner hyphens");
        var withoutTls = options.AllowPasswordWithoutTls;
        if (Get(WithoutTls) is { } flag && !bool.TryParse(flag, out withoutTls))
            throw Invalid($"{WithoutTls} must be true or false");
        if (options.AllowPasswordWithoutTls && !withoutTls) throw Conflict(WithoutTls);
        var tls = (Get(Authority), Get(Certificate), Get(Key)) switch
        {
            (null, null, null) => null,
            (null, _, _) => throw Invalid($"{Authority} is not set; TLS needs the file of the nodes' CA"),
            var (ca, certificate, key) => new TlsOptions { Authority = ca, Certificate = certificate, Key = key },
        };
        return (Contacts(Get(Endpoints) ?? ""), options with
        {
            Space = Either(Space, Get(Space), options.Space),
            User = Either(User, Get(User), options.User),
            Password = Either(Password, Get(Password), options.Password),
            Zone = Either(Zone, Get(Zone), options.Zone),
            Tls = Either("Tls", tls, options.Tls),
            AllowPasswordWithoutTls = withoutTls,
        });

        string? Get(string name) => settings.GetValueOrDefault(name);
    }

    /// <summary>The string for these nodes and TLS files.</summary>
    internal static string Format(string endpoints, TlsOptions? tls)
    {
        return endpoints + Pair(Authority, tls?.Authority) + Pair(Certificate, tls?.Certificate) + Pair(Key, tls?.Key);

        static string Pair(string name, string? value) => value is null ? "" : $";{name}='{value.Replace("'", "''")}'";
    }

    /// <summary>Whether a text that was given as an address or a name must stay out of an error message.</summary>
    internal static bool MayHavePassword(string text) =>
        text.AsSpan().ContainsAny('=', '@') || PasswordLabel().IsMatch(text);

    private static Dictionary<string, string> Settings(string text)
    {
        var settings = new Dictionary<string, string>();
        var at = text.LastIndexOf(';', text.IndexOf('=')) + 1;
        if (EndpointList.Split(text[..at]).Length > 0) Add(Endpoints, text[..at], isQuoted: false);
        for (var place = "the first setting"; at < text.Length;)
        {
            if (Setting().Match(text, at) is not { Success: true } match)
                throw Invalid($"{place} is not NAME=VALUE; put quotes around a whole value that has a ; or a quote");
            var given = StrayCharacters.Trim(match.Groups["name"].Value);
            var name = Array.Find(s_names, known => known.Equals(given, StringComparison.OrdinalIgnoreCase))
                ?? throw Invalid($"{place} is unknown; expected a ; and one of {string.Join(", ", s_names)}");
            var (quote, value) = (match.Groups["quote"].Value, match.Groups["value"].Value);
            Add(name, quote.Length > 0 ? value.Replace(quote + quote, quote) : value.TrimEnd(), quote.Length > 0);
            (at, place) = (at + match.Length, $"the setting after {name}");
        }

        return settings;

        void Add(string name, string value, bool isQuoted)
        {
            // It usually is a variable that is not set. Ignoring it could turn TLS off, or select another space.
            if (value.Length == 0) throw Invalid($"{name} is empty");
            // Later errors and logs show these values.
            if (name != Password && (!isQuoted && value.Contains('=') || PasswordLabel().IsMatch(value)))
                throw Invalid($"{name} runs into another setting; write each as ;NAME=VALUE, and quote a value with =");
            if (!settings.TryAdd(name, value)) throw Invalid($"{name} is set twice");
        }
    }

    private static string[] Contacts(string list)
    {
        try
        {
            return EndpointList.Parse(list);
        }
        catch (ArgumentException)
        {
            throw Invalid("a contact point is missing or invalid; expected nodes such as kv1:4051,kv2:4051 first");
        }
    }

    private static T? Either<T>(string name, T? inString, T? inOptions) where T : class =>
        inString is null || inOptions is null || inString.Equals(inOptions)
            ? inString ?? inOptions
            : throw Conflict(name);

    private static ArgumentException Conflict(string name) =>
        Invalid($"{name} has a different value in the options; set it in one place");

    private static ArgumentException Invalid(string problem) => new($"Invalid connection string: {problem}.");

    [GeneratedRegex(
        """
        \G (?<name>[^=;]*) = (?>\s*)
        (?: (?<quote>") (?<value>(?>(?:[^"]|"")*)) "
          | (?<quote>') (?<value>(?>(?:[^']|'')*)) '
          | (?!["']) (?<value>[^;]*) )
        \s* (?: ;[\s;]* | \z )
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Setting();

    [GeneratedRegex("""(?<![\w./\\-])(password|pwd)["']?[\s:=]""", RegexOptions.IgnoreCase)]
    private static partial Regex PasswordLabel();

    // Narrower than PasswordLabel, because a plain list may have a host of that name.
    [GeneratedRegex(@"(?<![^\s,;])((?i:password|pwd)\s+[^\s,;]|Password:)")]
    private static partial Regex PasswordAsHost();
}
