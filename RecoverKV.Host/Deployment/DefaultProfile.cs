using System.Text.Encodings.Web;
using RecoverKV.Actors.Storage;
using RecoverKV.Host.Commands;

namespace RecoverKV.Host.Deployment;

/// <summary>Makes a profile the user's default, by a file that refers to it, so that the default follows later runs of
/// <c>init</c>. A symbolic link would need a privilege on Windows.</summary>
internal static class DefaultProfile
{
    private const string Mark = "# Written by `recoverkv init --make-default`.";

    /// <summary>The path of the file.</summary>
    /// <exception cref="UsageException">There is no place for it, or the user's own file is in its place.</exception>
    public static string Check()
    {
        var file = Profile.DefaultFile ?? throw new UsageException("--make-default: this user has no home directory");
        return !Path.Exists(file) || new FileInfo(file).LinkTarget is not null
            || File.Exists(file) && File.ReadAllLines(file) is [Mark, _]
            ? file
            : throw new UsageException($"--make-default: {file} was not written by init; move it away first");
    }

    /// <summary>Creates the file. If a link is in its place, that is replaced, and not its target.</summary>
    public static void Set(string file, string profile)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        var path = HoconText.Quote(profile, JavaScriptEncoder.UnsafeRelaxedJsonEscaping);
        DurableFiles.Write(file, $"{Mark}\n{Profile.Reference} = {path}\n");
    }
}
