using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Records.Detection;

/// <summary>The format that the name of a file states.</summary>
internal static class NamedFormat
{
    /// <summary>The format, or null if the name states none.</summary>
    /// <exception cref="UsageException">It states a format that the command does not read.</exception>
    public static string? Of(InputOptions options)
    {
        var name = Path.GetFileName(options.FileName).ToLowerInvariant();
        var extension = Path.GetExtension(name);
        return extension switch
        {
            // These have NAME=VALUE lines, but other rules for quotes and escapes than .env.
            ".properties" => throw Unsupported("Java's .properties format"),
            ".toml" => throw Unsupported("TOML"),
            ".ini" => throw Unsupported("the INI format"),
            ".conf" or ".cfg" => throw Unsupported($"the format of a {extension} file"),
            ".yaml" or ".yml" => options.ReadsSettings
                ? SettingsParser.Yaml
                : throw new UsageException("`load` does not read YAML; use `recoverkv apply`"),
            ".json" or ".jsonc" => SettingsParser.Json,
            _ => RecordFormat.All.FirstOrDefault(format => format.Extensions.Contains(extension))?.Name
                ?? (extension == ".env" || name.StartsWith(".env", StringComparison.Ordinal) ? "env" : null),
        };
    }

    private static UsageException Unsupported(string format) =>
        new($"{format} is not supported; convert the file to JSON, or add --format if it has another format");
}
