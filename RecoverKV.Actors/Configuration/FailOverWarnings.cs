using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Configuration;

/// <summary>Says what explicit settings have turned off besides themselves, and how to turn it on again.</summary>
internal static class FailOverWarnings
{
    public static void Add(SettingsReader read, ProtocolOptions options)
    {
        var causes = (read.IsSet("lease"), read.IsSet("silence-limit")) switch
        {
            (true, true) => "lease and silence-limit are",
            (true, false) => "lease is",
            _ => "silence-limit is",
        };
        if (options.HasLongLeases)
        {
            read.Warn(
                "read-lease",
                $"it is off{(read.IsAuto("read-lease") ? " because lease is set" : "")}, and so is the quick "
                + $"fail-over: writes wait about {SettingsReader.ShowDuration(options.Lease)} when a member's process "
                + "dies. To turn it on, set read-lease = 100ms");
        }

        if (options.DropAfter == TimeSpan.Zero && read.IsAuto("drop-after"))
        {
            var wait = Times.Max(options.SilenceLimit, options.HasLongLeases ? options.Lease : null);
            var usual = Times.Max(TimeSpan.FromMilliseconds(100), 3 * options.ToleratedDelay);
            read.Warn(
                "drop-after",
                $"it is off because {causes} set, so writes wait {SettingsReader.ShowDuration(wait)} "
                + $"for a failed follower. To turn it on, set drop-after = {SettingsReader.ShowDuration(usual)}; to "
                + "keep it off without this warning, set drop-after = off");
        }
    }
}
