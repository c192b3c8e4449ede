namespace RecoverKV.Actors.Common;

/// <summary>
/// Windows takes names such as <c>aux</c> and <c>aux.rkv</c> for devices, so there the files of such a key space start
/// with an underscore. Every system finds an existing file under either name.
/// </summary>
internal static class DeviceNames
{
    /// <summary>The path of a file or directory that is named after a key space.</summary>
    public static string Combine(string directory, string name) =>
        Combine(directory, name, OperatingSystem.IsWindows());

    /// <summary>The same for a given system.</summary>
    public static string Combine(string directory, string name, bool isWindows)
    {
        if (!IsDevice(name)) return Path.Combine(directory, name);
        var (plain, escaped) = (Path.Combine(directory, name), Path.Combine(directory, $"_{name}"));
        // Only a listing tells a file from the device, which exists in every directory.
        var isPlain = isWindows
            ? Directory.Exists(directory) && Directory.EnumerateFileSystemEntries(directory, name).Any()
            : Path.Exists(plain) || !Path.Exists(escaped);
        return isPlain ? plain : escaped;
    }

    /// <summary>The name that a file's name stands for.</summary>
    public static string Unescape(string name) => name is ['_', .. var rest] && IsDevice(rest) ? rest : name;

    private static bool IsDevice(string name) => name.Split('.')[0]
        is "aux" or "con" or "nul" or "prn" or ['c', 'o', 'm', >= '0' and <= '9'] or ['l', 'p', 't', >= '0' and <= '9'];
}
