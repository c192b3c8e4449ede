using System.ComponentModel;
using System.Diagnostics;
using RecoverKV.Chaos;

namespace RecoverKV.Specs.Release;

/// <summary>The last release, which clusters are upgraded from, built from this clone's history.</summary>
/// <remarks>Its specs form one collection, because two builds of a release at once would share a directory.</remarks>
/// <param name="Program">The path of its <c>recoverkv.dll</c>.</param>
/// <param name="Application">The path of <c>specs/released-client</c>, built against its client library.</param>
internal sealed record EarlierRelease(string Program, string Application)
{
    public const string Version = "0.7.0";
    private const string Commit = "09bb9e49";

    /// <summary>Builds the application in a folder, and the release unless the user's cache has it.</summary>
    public static async Task<EarlierRelease> BuildAsync(TemporaryFolder folder)
    {
        var program = await BuildProgramAsync(folder);
        await BuildAsync(
            Path.Combine(Repository.Root, "specs", "released-client"), folder.File("application"),
            $"-p:ReleaseDirectory={Path.GetDirectoryName(program)}", "--artifacts-path", folder.File("artifacts"));
        return new(program, folder.File("application", "released-client.dll"));
    }

    /// <summary>Builds only the release, and returns its <see cref="Program"/>.</summary>
    public static async Task<string> BuildProgramAsync(TemporaryFolder folder)
    {
        Assert.True(IsAvailable(), $"{Version} needs git and commit {Commit}; try `git fetch --unshallow`.");
        var cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } set
            ? set
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
        var release = Path.Combine(cache, "recoverkv", $"release-{Version}");
        if (!Directory.Exists(release))
        {
            var (archive, source) = (folder.File("source.tar"), Directory.CreateDirectory(folder.File("source")));
            await Commands.RunAsync(Git("archive", "--output", archive, Commit));
            await Commands.RunAsync("tar", "-xf", archive, "-C", source.FullName);
            // Only a complete build gets the name.
            var unfinished = $"{release}.{Environment.ProcessId}";
            await BuildAsync(Path.Combine(source.FullName, "RecoverKV.Host"), unfinished);
            Directory.Move(unfinished, release);
        }

        return Path.Combine(release, "recoverkv.dll");
    }

    /// <summary>Whether git is installed and the clone has the commit.</summary>
    public static bool IsAvailable()
    {
        try
        {
            using var git = Process.Start(Commands.Of(Git("cat-file", "-e", $"{Commit}^{{commit}}")))!;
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
        ?? (Ci.IsSet || EarlierRelease.IsAvailable()
            ? null
            : "needs git and a clone with the commit of the last release; try `git fetch --unshallow`");
}
