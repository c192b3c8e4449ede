namespace RecoverKV.Actors.Configuration;

/// <summary>How a node treats logins: <c>recoverkv.auth</c> in hocon/reference.conf.</summary>
/// <param name="TokenLifetime">For how long a token is valid without being used.</param>
/// <param name="AllowsPasswordsWithoutTls">Whether other machines may log in without TLS.</param>
internal sealed record AuthSettings(TimeSpan TokenLifetime, bool AllowsPasswordsWithoutTls)
{
    /// <summary>For an actor system that was given no settings.</summary>
    public static AuthSettings Default { get; } = new(TimeSpan.FromMinutes(5), false);

    /// <summary>The administrator of a cluster that has never had users; empty if there is none.</summary>
    public string InitialRoot { get; init; } = "";

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static AuthSettings Read(SettingsReader read)
    {
        var root = read.User("auth.initial-root");
        if (root.Length > 0 && !(TlsSettings.IsGiven(read) && read.Choice("tls.mode", SettingsReader.OnOff)))
            read.Refuse(InvalidSettingsException.Of(
                SettingsReader.Full("auth.initial-root"), SettingsReader.Quote(root),
                "it needs recoverkv.tls.mode = on, because this user has no password and is known by its certificate"));
        return new AuthSettings(
            read.Duration("auth.token-ttl", mostHours: 24),
            read.Choice("auth.passwords-without-tls", SettingsReader.OnOff))
        {
            InitialRoot = root,
        };
    }
}
