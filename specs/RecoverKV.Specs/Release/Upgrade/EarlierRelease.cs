using System.ComponentModel;
using System.Diagnostics;
using RecoverKV.Chaos;

namespace RecoverKV.Specs.Release;

/// <summary>The release that clusters are upgraded from, built from this clone's history.</summary>
/// <param name="Program">The path of its <c>recoverkv.dll</c>.</param>
/// <param name="Application">The path of <c>specs/released-client</c>, built against its client library.</param>
internal sealed record EarlierRelease(string Program, string Application)
{
    public const string Commit = "334899b";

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

    /// <summary>Builds the application in a folder, and the release unless the user's cache has it.</summary>
    public static async Task<EarlierRelease> BuildAsync(TemporaryFolder folder)
    {
        var cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } set
            ? set
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
        var release = Path.Combine(cache, "recoverkv", $"release-{Commit}");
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

        await BuildAsync(
            Path.Combine(Repository.Root, "specs", "released-client"), folder.File("application"),
            $"-p:ReleaseDirectory={release}", "--artifacts-path", folder.File("artifacts"));
        return new(Path.Combine(release, "recoverkv.dll"), folder.File("application", "released-client.dll"));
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

/// <summary>A fact that is skipped where the <see cref="EarlierRelease"/> cannot be built.</summary>
internal sealed class EarlierReleaseFactAttribute : FactAttribute
{
    public EarlierReleaseFactAttribute() => Skip = LinuxFactAttribute.Reason ?? (EarlierRelease.IsAvailable()
        ? null
        : $"needs git and a clone with commit {EarlierRelease.Commit}; try `git fetch --unshallow`");
}
