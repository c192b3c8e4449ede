using System.Text;
using RecoverKV.Host.Records;

namespace RecoverKV.Host.Sources;

/// <summary>Reads a directory with a file for each key. A link counts only if it leads to a file that is inside the
/// directory and not hidden, so that no commit can publish <c>.git/config</c> or a file of the machine.</summary>
internal sealed class DirectorySource
{
    private const int MaxLinks = 40;

    private static readonly EnumerationOptions All = new() { IgnoreInaccessible = false, AttributesToSkip = 0 };

    private readonly string _name, _root;
    private readonly int _maxValueBytes;
    private readonly Action<string> _warn;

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
            if (entry.Name.StartsWith('.') || entry.Attributes.HasFlag(FileAttributes.Hidden)) continue;
            var key = prefix + entry.Name;
            var path = entry.LinkTarget is null ? entry.FullName : Resolve(entry.FullName);
            if (entry.LinkTarget is not null && (!IsVisible(path) || parents.Contains(path)))
                _warn($"skipped the link {Path.Combine(_name, key)}, which leads out of the source, or in a circle");
            else if (Directory.Exists(path))
                foreach (var record in Read($"{key}/", [.. parents, path])) yield return record;
            else yield return new Record(Encoding.UTF8.GetBytes(key), ReadFile(path, key));
        }
    }

    private bool IsVisible(string path) => Path.GetRelativePath(_root, path) is var relative
        && !Path.IsPathRooted(relative)
        && !relative.Split(Path.DirectorySeparatorChar).Any(part => part.StartsWith('.'));

    // A pipe or a device has no length, and reading it might never end.
    private byte[] ReadFile(string path, string key) => new FileInfo(path).Length switch
    {
        0 => [],
        var length when length <= _maxValueBytes => File.ReadAllBytes(path),
        var length => throw new UsageException($"{key}: the file has {length} bytes; limits.value is {_maxValueBytes}"),
    };
}
