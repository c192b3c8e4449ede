using System.Text;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Sources;

/// <summary>Reads a directory with a file for each key. A link counts only if it leads to a file that is inside the
/// directory and not hidden, so that no commit can publish <c>.git/config</c> or a file of the machine.</summary>
internal sealed class DirectorySource
{
    private const int MaxLinks = 40, MaxLinkedDirectories = 1000;

    private static readonly EnumerationOptions All = new() { IgnoreInaccessible = false, AttributesToSkip = 0 };

    private readonly string _name, _root;
    private readonly int _maxValueBytes;
    private readonly Action<string> _warn;
    private int _linkedDirectories;

    public DirectorySource(string name, int maxValueBytes, Action<string> warn)
    {
        (_name, _maxValueBytes, _warn, _root) = (name, maxValueBytes, warn, Resolve(Path.GetFullPath(name)));
        // Kubernetes updates a mounted ConfigMap by replacing this link, so its target is one consistent version.
        if (new DirectoryInfo(Path.Combine(_root, "..data")) is { LinkTarget: not null } link
            && Resolve(link.FullName) is var version && Path.GetDirectoryName(version) == _root
            && Path.GetFileName(version).StartsWith("..", StringComparison.Ordinal))
            _root = version;
    }

    public IEnumerable<Record> Read() => Read("", [_root]);

    /// <summary>Refuses a source in the working directory that a link redirects in the same way.</summary>
    public static void RequireInside(string name)
    {
        var (here, path) = (Resolve(Environment.CurrentDirectory), Resolve(Path.GetFullPath(name)));
        if (!Path.IsPathRooted(name) && IsVisible(Environment.CurrentDirectory, Path.GetFullPath(name))
            && !IsVisible(here, path))
            throw new UsageException($"a link leads to {path}; name that path if you mean it");
    }

    // Kubernetes keeps the files of a ConfigMap in a directory that begins with two dots.
    private static bool IsVisible(string root, string path) => Path.GetRelativePath(root, path) is var relative
        && !Path.IsPathRooted(relative)
        && relative.Split(Path.DirectorySeparatorChar).All(part => part is ['.', '.', _, ..] or "." or [not '.', ..]);

    // The path without links.
    private static string Resolve(string path, int links = 0)
    {
        if (Path.GetDirectoryName(path) is not { } parent) return path;
        parent = Resolve(parent, links);
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(parent, Path.GetFileName(path))));
        return new FileInfo(path).LinkTarget is not { } target ? path
            : links < MaxLinks ? Resolve(Path.Combine(parent, target), links + 1)
            : throw new IOException($"{path} is a loop of links");
    }

    private IEnumerable<Record> Read(string prefix, string[] parents)
    {
        foreach (var entry in new DirectoryInfo(parents[^1]).EnumerateFileSystemInfos("*", All))
        {
            var key = prefix + entry.Name;
            if (entry.Name.StartsWith('.')) continue;
            if ((int)entry.Attributes == -1) throw new UsageException($"{key}: it is gone, or its name is not UTF-8");
            if (entry.Attributes.HasFlag(FileAttributes.Hidden)) continue;
            var path = entry.LinkTarget is null ? entry.FullName : Resolve(entry.FullName);
            if (entry.LinkTarget is not null && (!IsVisible(_root, path) || parents.Contains(path)))
                _warn($"skipped the link {Path.Combine(_name, key)}, which leads out of the source, or in a circle");
            else if (!Directory.Exists(path)) yield return new Record(Encoding.UTF8.GetBytes(key), ReadFile(path, key));
            else if (entry.LinkTarget is not null && ++_linkedDirectories > MaxLinkedDirectories)
                throw new UsageException($"{key}: links lead to more than {MaxLinkedDirectories} directories");
            else foreach (var record in Read($"{key}/", [.. parents, path])) yield return record;
        }
    }

    // A pipe or a device has no length, and reading it might never end.
    private byte[] ReadFile(string path, string key) => new FileInfo(path).Length switch
    {
        0 => [],
        var length when length <= _maxValueBytes => File.ReadAllBytes(path),
        var length => throw new UsageException($"{key}: the file has {length} bytes; limits.value is {_maxValueBytes}"),
    };
}
