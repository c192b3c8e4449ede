using System.CommandLine;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Host.Commands;

/// <summary><c>--contact</c>, also called <c>--endpoints</c>: the addresses of the nodes to connect to.</summary>
internal static class Contacts
{
    /// <summary>The port of a host that is given without one, and of the first node of <c>up</c>.</summary>
    public const int DefaultPort = 4051;

    /// <summary>The nodes of <c>up</c>.</summary>
    public const string Default = "127.0.0.1:4051,127.0.0.1:4052,127.0.0.1:4053";

    /// <summary>The environment variable that stands in for the option.</summary>
    public const string Variable = "RECOVERKV_CONTACT";

    /// <summary>Creates the option.</summary>
    public static Option<string> NewOption(string description) => new("--contact", "-c", "--endpoints")
    {
        Description = description,
        HelpName = "HOST[:PORT],...",
    };

    /// <summary>The nodes that the option, or else the environment or a profile, names; null if none does.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="option">The option.</param>
    /// <param name="tls">The options for TLS and the profile.</param>
    /// <param name="anyProfile">Whether a profile counts that the command line does not name.</param>
    /// <exception cref="UsageException">An address is invalid, or asks for TLS without a CA.</exception>
    public static IReadOnlyList<string>? Given(
        ParseResult parsed, Option<string> option, TlsArguments tls, bool anyProfile = true)
    {
        if (parsed.GetResult(option) is { Implicit: false } given)
            return Parse(given.GetValueOrDefault<string>(), given.IdentifierToken?.Value ?? option.Name, HasTls);
        var isNamed = tls.NamesProfile(parsed);
        if (!isNamed && Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text)
            return Parse(text, $"the environment variable {Variable}", HasTls);
        return (isNamed || anyProfile) && tls.ReadProfile(parsed) is { Contact: { } contact } profile
            ? Parse(contact, $"profile {profile.File}: contact", HasTls)
            : null;

        bool HasTls() => tls.Read(parsed) is not null;
    }

    /// <summary>Parses a list of hosts, HOST:PORT pairs or URLs into HOST:PORT pairs.</summary>
    /// <param name="text">The list.</param>
    /// <param name="origin">Where it comes from, for error messages.</param>
    /// <param name="hasTls">Whether the connection will use TLS, which an https URL requires.</param>
    /// <param name="defaultPort">The port of a host without one.</param>
    /// <exception cref="UsageException">An address is invalid, or asks for TLS without a CA.</exception>
    public static IReadOnlyList<string> Parse(
        string text, string origin, Func<bool> hasTls, int defaultPort = DefaultPort)
    {
        var points = EndpointList.Split(text);
        if (points.Length == 0) throw new UsageException($"{origin}: expected HOST[:PORT][,HOST[:PORT]...]");
        for (var i = 0; i < points.Length; i++)
        {
            if (points[i].Split("://", 2) is [var scheme, var rest]
                && scheme.ToUpperInvariant() is ("HTTP" or "HTTPS") and var known)
            {
                if (known == "HTTPS" && !hasTls())
                    throw new UsageException(
                        $"{origin}: {points[i]} requires --cacert, the CA certificate used to verify the nodes");
                points[i] = rest.TrimEnd('/');
            }

            if (HostWithoutPort(points[i]) is { } host) points[i] = $"{host}:{defaultPort}";
        }

        try
        {
            ContactPoint.ParseAll(points);
            return points;
        }
        catch (ArgumentException e)
        {
            throw new UsageException($"{origin}: {e.Message}");
        }
    }

    // "4051" and "::1:4051" are valid as addresses, but their last number is probably meant as a port.
    private static string? HostWithoutPort(string text) =>
        text.All(char.IsAsciiDigit)
        || text.LastIndexOf(':') is > 0 and var colon && Hosts.Normalize(text[..colon], bare: true) is not null
            ? null
            : Hosts.Normalize(text, bare: true);
}
