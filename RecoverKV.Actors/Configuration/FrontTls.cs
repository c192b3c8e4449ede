namespace RecoverKV.Actors.Configuration;

/// <summary>Reads the <c>tls</c> setting of a port that a node serves beside its own.</summary>
internal static class FrontTls
{
    /// <summary>Whether the port uses TLS. By default it does if the node does.</summary>
    /// <param name="read">The settings.</param>
    /// <param name="block">The port's block under <c>recoverkv</c>.</param>
    /// <param name="name">What the port serves, for messages.</param>
    /// <param name="nodeHasTls">Whether the node's own port uses TLS.</param>
    /// <param name="reachableHost">The host that it listens on if other machines can reach it; otherwise null.</param>
    public static bool Read(
        SettingsReader read, string block, string name, bool nodeHasTls, string? reachableHost) =>
        read.Try(() => Decide(read, block, name, nodeHasTls, reachableHost), false);

    private static bool Decide(SettingsReader read, string block, string name, bool nodeHasTls, string? reachableHost)
    {
        var path = $"recoverkv.{block}.tls";
        if (read.Text($"{block}.tls").Length == 0)
        {
            // Turning TLS off for the nodes does not open this port to everybody as well.
            return nodeHasTls || reachableHost is null ? nodeHasTls : throw InvalidSettingsException.Expected(
                path, "", "on or off",
                $"{name} listens on {reachableHost}, which other machines can reach. Set recoverkv.tls.mode "
                + $"= on for mutual TLS, or {path} = off to accept unencrypted traffic from anybody.");
        }

        var on = read.Choice($"{block}.tls", SettingsReader.OnOff);
        return !on || nodeHasTls ? on : throw InvalidSettingsException.Expected(
            path, "on", "off", $"{name} uses the node's certificate, so TLS requires recoverkv.tls.mode = on.");
    }
}
