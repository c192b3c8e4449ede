using System.CommandLine;
using System.CommandLine.Parsing;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands.Options;

/// <summary>The rule of all commands: an empty prefix is refused, because it usually is a variable that is not set.
/// <c>--all-keys</c> takes its place.</summary>
internal static class AllKeys
{
    public const string Name = "--all-keys";

    public static Option<bool> NewOption() => Arguments.Flag(Name, "All keys, in place of a key or prefix.");

    public static bool IsGiven(ParseResult parsed) => Has(parsed, Name);

    /// <summary>The key that was given, or the empty prefix for <c>--all-keys</c>.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="key">The argument; null if there is none.</param>
    /// <param name="isPrefix">Whether the argument is a prefix even without <c>--prefix</c>.</param>
    /// <exception cref="UsageException">The key is empty, or not exactly one of the two was given.</exception>
    public static Key OrKey(ParseResult parsed, Key? key, bool isPrefix = false) => (key, IsGiven(parsed)) switch
    {
        (null, true) => new Key(ReadOnlyMemory<byte>.Empty),
        ({ Length: > 0 } given, false) => given,
        (null, false) => throw new UsageException($"{parsed.CommandResult.Command.Name}: KEY is missing (see --help)"),
        (_, true) => throw new UsageException($"{Name} cannot be used with a key or prefix"),
        _ when isPrefix || Has(parsed, "--prefix") || Has(parsed, "--from-key") =>
            throw new UsageException($"the prefix must not be empty; to select all keys, use {Name} in its place"),
        _ => throw new UsageException("the key must not be empty (see --help)"),
    };

    private static bool Has(ParseResult parsed, string name) => parsed.CommandResult.Children
        .Any(child => child is OptionResult { Implicit: false } given && given.Option.Name == name);
}
