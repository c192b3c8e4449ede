namespace RecoverKV.Actors.Configuration;

/// <summary>How a node treats logins: <c>recoverkv.auth</c> in hocon/reference.conf.</summary>
/// <param name="TokenLifetime">For how long a token is valid without being used.</param>
/// <param name="AllowsPasswordsWithoutTls">Whether other machines may log in without TLS.</param>
internal sealed record AuthSettings(TimeSpan TokenLifetime, bool AllowsPasswordsWithoutTls)
{
    /// <summary>For an actor system that was given no settings.</summary>
    public static AuthSettings Default { get; } = new(TimeSpan.FromMinutes(5), false);

    /// <exception cref="InvalidSettingsException">One of the settings is invalid.</exception>
    internal static AuthSettings Read(SettingsReader read) => new(
        read.Duration("auth.token-ttl", mostHours: 24),
        read.Choice("auth.passwords-without-tls", SettingsReader.OnOff));
}
