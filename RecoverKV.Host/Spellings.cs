namespace RecoverKV.Host;

/// <summary>The other names by which options and subcommands are accepted. Help and completion show only the name that
/// each one declares.</summary>
internal static class Spellings
{
    /// <summary>Adds them to all commands below a root.</summary>
    public static void AddTo(Command parent)
    {
        foreach (var command in parent.Subcommands)
        {
            foreach (var option in command.Options)
                if (OfOption(option.Name) is { } other) option.Aliases.Add(other);
            foreach (var verb in command.Subcommands)
                foreach (var other in OfVerb(verb.Name)) verb.Aliases.Add(other);
            AddTo(command);
        }
    }

    private static string? OfOption(string name) => name switch
    {
        "--revision" => "--rev",
        "--previous" => "--prev-kv",
        "--keep-lease" => "--ignore-lease",
        _ => null,
    };

    private static string[] OfVerb(string name) => name switch
    {
        "show" => ["get"],
        "add" => ["create"],
        "create" => ["add"],
        "set" => ["update"],
        "update" => ["set"],
        "delete" => ["remove", "del"],
        "remove" => ["delete", "del"],
        _ => [],
    };
}
