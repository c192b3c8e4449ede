using RecoverKV.Host.Commands;

namespace RecoverKV.Host.Deployment;

/// <summary>Makes a profile the user's default, by a link, so that the default follows later runs of
/// <c>init</c>.</summary>
internal static class DefaultProfile
{
    /// <summary>The path of the link.</summary>
    /// <exception cref="UsageException">There is no place for it, or a file is in its place.</exception>
    public static string Check()
    {
        var link = Profile.DefaultFile ?? throw new UsageException("--make-default: this user has no home directory");
        return Path.Exists(link) && new FileInfo(link).LinkTarget is null
            ? throw new UsageException($"--make-default: {link} exists and is not a link; move it away first")
            : link;
    }

    /// <summary>Creates or replaces the link.</summary>
    public static void Set(string link, string profile)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(link)!);
        File.Delete(link);
        File.CreateSymbolicLink(link, profile);
    }
}
