namespace RecoverKV.Actors.Configuration;

/// <summary>
/// Expands a leading <c>~</c> to the home directory. Data that exists under a directory literally named <c>~</c> takes
/// precedence, because a node that left it behind would come up empty.
/// </summary>
internal static class HomePath
{
    /// <summary>The path to use, and a warning if it is under a directory named <c>~</c>. A path that does not start
    /// with <c>~/</c> is returned unchanged.</summary>
    /// <exception cref="InvalidSettingsException">The user has no home directory.</exception>
    public static (string Path, string? Warning) Expand(string path)
    {
        if (!IsInHome(path)) return (path, null);
        var literal = Path.GetFullPath(path);
        var home = Environment.GetFolderPath(
            Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
        var expanded = home.Length > 0 ? Path.GetFullPath(home + path[1..]) : null;
        if (HasData(literal))
            return (literal, $"{path} refers to {literal}, because that path under a directory named ~ has data. "
                + $"To use the home directory, stop the node and move the data to {expanded ?? "it"}.");
        return (expanded ?? throw new InvalidSettingsException(
            $"Cannot expand {path}: this user has no home directory. Set HOME, or use an absolute path."), null);
    }

    private static bool IsInHome(string path) =>
        path is "~" or ['~', '/', ..] || OperatingSystem.IsWindows() && path is ['~', '\\', ..];

    private static bool HasData(string path)
    {
        try
        {
            return File.Exists(path) || DirectoryContents.Of(path).Any();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory may have data. Opening it reports the error.
            return true;
        }
    }
}
