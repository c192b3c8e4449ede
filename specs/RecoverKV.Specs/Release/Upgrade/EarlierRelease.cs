using System.ComponentModel;
using System.Diagnostics;
using RecoverKV.Chaos;

namespace RecoverKV.Specs.Release;

/// <summary>A release that clusters are upgraded from, built from this clone's history.</summary>
/// <remarks>Its specs form one collection, because two builds of a release at once would share a directory.</remarks>
/// <param name="Version">Its version.</param>
/// <param name="Program">The path of its <c>recoverkv.dll</c>.</param>
/// <param name="Application">The path of <c>specs/released-client</c>, built against its client library.</param>
internal sealed record EarlierRelease(string Version, string Program, string Application)
{
    private static readonly Dictionary<string, string> Commits = new()
    {
        ["0.1.1"] = "334899b",
        ["0.2.0"] = "ea9dd90",
        ["0.3.0"] = "dceeb757",
        ["0.4.0"] = "99580e45",
        ["0.5.0"] = "6aa12d8b",
        ["0.6.0"] = "13f5a450",
        ["0.7.0"] = "09bb9e49",
    };

    public bool HasEtcdApi => Version != "0.1.1";

    public bool HasSpaces => Version is not ("0.1.1" or "0.2.0");

    /// <summary>Whether git is installed and the clone has the commits of all releases.</summary>
    public static bool AreAvailable() => Commits.Values.All(HasCommit);

    /// <summary>Builds the application in a folder, and the release unless the user's cache has it.</summary>
    public static async Task<EarlierRelease> BuildAsync(string version, TemporaryFolder folder)
    {
        var program = await BuildProgramAsync(version, folder);
        await BuildAsync(
            Path.Combine(Repository.Root, "specs", "released-client"), folder.File("application"),
            $"-p:ReleaseDirectory={Path.GetDirectoryName(program)}", $"-p:ReleaseName={version}",
            "--artifacts-path", folder.File("artifacts"));
        return new(version, program, folder.File("application", "released-client.dll"));
    }

    /// <summary>Builds only the release, and returns its <see cref="Program"/>.</summary>
    public static async Task<string> BuildProgramAsync(string version, TemporaryFolder folder)
    {
        var commit = Commits[version];
        Assert.True(HasCommit(commit), $"{version} needs git and commit {commit}; try `git fetch --unshallow`.");
        var cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } set
            ? set
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
        var release = Path.Combine(cache, "recoverkv", $"release-{version}");
        if (!Directory.Exists(release))
        {
            var (archive, source) = (folder.File("source.tar"), Directory.CreateDirectory(folder.File("source")));
            await Commands.RunAsync(Git("archive", "--output", archive, commit));
            await Commands.RunAsync("tar", "-xf", archive, "-C", source.FullName);
            // Only a complete build gets the name.
            var unfinished = $"{release}.{Environment.ProcessId}";
            await BuildAsync(Path.Combine(source.FullName, "RecoverKV.Host"), unfinished);
            Directory.Move(unfinished, release);
        }

        return Path.Combine(release, "recoverkv.dll");
    }

    private static bool HasCommit(string commit)
    {
        try
        {
            using var git = Process.Start(Commands.Of(Git("cat-file", "-e", $"{commit}^{{commit}}")))!;
            git.WaitForExit();
            return git.ExitCode == 0;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }

    private static string[] Git(params string[] arguments) => ["git", "-C", Repository.Root, .. arguments];

    private static async Task BuildAsync(string project, string output, params string[] options)
    {
        var (code, log, errors) = await Commands.TryAsync(
        [
            "dotnet", "build", project, "-c", "Release", "-o", output, "--disable-build-servers",
            "-p:RunAnalyzers=false", .. options,
        ]);
        Assert.True(code == 0, log + errors);
    }
}

/// <summary>A fact that is skipped where an <see cref="EarlierRelease"/> cannot be built. With <c>CI=true</c>, a
/// missing commit fails it instead.</summary>
internal sealed class EarlierReleaseFactAttribute : FactAttribute
{
    public EarlierReleaseFactAttribute() => Skip = LinuxFactAttribute.Reason
        ?? (Ci.IsSet || EarlierRelease.AreAvailable()
            ? null
            : "needs git and a clone with the commits of the earlier releases; try `git fetch --unshallow`");
}
