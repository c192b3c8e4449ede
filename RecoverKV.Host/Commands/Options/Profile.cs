using Akka.Configuration;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Host.Commands;

/// <summary>A file with the addresses of a cluster and a client's certificates. Its keys are named like the options
/// for which they are the defaults.</summary>
internal sealed class Profile
{
    /// <summary>The option that names a profile.</summary>
    public const string Option = "--profile";

    /// <summary>The environment variable that stands in for the option.</summary>
    public const string Variable = "RECOVERKV_PROFILE";

    /// <summary>The name of the file in a directory.</summary>
    public const string FileName = "profile.conf";

    /// <summary>The value of the option or the variable that selects no profile.</summary>
    public const string None = "none";

    /// <summary>The only key of a file that refers to another profile.</summary>
    public const string Reference = "profile";

    private static readonly string[] Keys = ["contact", "cacert", "cert", "key"];

    private readonly Config _config;

    private Profile(string file, Config config) => (File, _config) = (file, config);

    /// <summary>Its full path, with links resolved.</summary>
    public string File { get; }

    /// <summary>The user's default profile, which need not exist; null if the user has no home directory.</summary>
    public static string? DefaultFile
    {
        get
        {
            var directory = Environment.GetEnvironmentVariable("XDG_CONFIG_HOME");
            if (Path.IsPathRooted(directory)) return Path.Combine(directory, "recoverkv", FileName);
            var home = Environment.GetFolderPath(
                Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
            return home.Length == 0 ? null : Path.Combine(home, ".config", "recoverkv", FileName);
        }
    }

    /// <summary>The nodes, separated by commas; null if it names none.</summary>
    /// <exception cref="UsageException">The value is a block.</exception>
    public string? Contact => Text("contact", mayBeList: true);

    /// <summary>The file or directory that the option, the environment or the default selects; null if none.</summary>
    public static string? Select(string? option)
    {
        var path = option ?? Environment.GetEnvironmentVariable(Variable);
        if (!string.IsNullOrEmpty(path)) return path == None ? null : path;
        // A link whose target is gone counts, because commands must not silently go to another cluster.
        return DefaultFile is { } file && Path.Exists(file) ? file : null;
    }

    /// <summary>Reads a profile, given as its file or its directory.</summary>
    /// <exception cref="UsageException">It is unreadable or invalid.</exception>
    public static Profile Load(string path, bool mayRefer = true)
    {
        if (path == "-") throw new UsageException($"{Option}: expected a file or a directory, not standard input");
        try
        {
            var file = Path.GetFullPath(HomePath.Expand(path).Path);
            if (Directory.Exists(file)) file = Path.Combine(file, FileName);
            if (new FileInfo(file) is { LinkTarget: not null } link) file = link.ResolveLinkTarget(true)!.FullName;
            var config = NodeSettings.Parse(HoconFile.Read(file));
            if (config.IsEmpty || !config.Root.IsObject()) throw Invalid(path, "the file has no settings");
            if (config.Root.GetObject().Items.ContainsKey(Reference))
                return mayRefer && config.Root.GetObject().Items.Count == 1
                    ? Load(new Profile(file, config).PathOf(Reference)!, mayRefer: false)
                    : throw Invalid(path, $"\"{Reference}\" must be the only key, and name a profile without that key");
            return config.Root.GetObject().Items.Keys.FirstOrDefault(key => !Keys.Contains(key)) is { } unknown
                ? throw Invalid(path, $"unknown key \"{unknown}\"; expected {string.Join(", ", Keys)}")
                : new Profile(file, config);
        }
        catch (Exception e) when (e is InvalidSettingsException or IOException or UnauthorizedAccessException)
        {
            throw Invalid(path, e.Message);
        }
    }

    /// <summary>The file that a key names, relative to the profile; null if it names none.</summary>
    /// <exception cref="UsageException">The value is not a path.</exception>
    public string? PathOf(string key) => Text(key, mayBeList: false) is { } path
        ? Path.GetFullPath(HomePath.Expand(path).Path, Path.GetDirectoryName(File)!)
        : null;

    private static UsageException Invalid(string path, string why) => new($"profile {path}: {why}");

    private string? Text(string key, bool mayBeList)
    {
        if (_config.GetValue(key) is not { } value) return null;
        var text = value.IsObject() ? null
            : !value.IsArray() ? value.GetString()?.Trim()
            : mayBeList ? string.Join(',', value.GetArray().Select(item => item.GetString()))
            : null;
        if (text is not null && !mayBeList && WindowsPath.Problem(value) is { } problem)
            throw Invalid(File, $"{key}: {problem}");
        return string.IsNullOrEmpty(text) || text.Contains('\0')
            ? throw Invalid(File, $"{key}: expected {(mayBeList ? "a list of \"host:port\"" : "the path of a file")}")
            : text;
    }
}
