using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Options;

namespace RecoverKV.Host.Commands;

/// <summary><c>KEY [END | --prefix | --from-key] | --all-keys</c>: the keys of a permission, as in
/// <c>etcdctl</c>.</summary>
internal sealed class PermissionRangeArguments
{
    private readonly Argument<string?> _key = new("KEY")
    {
        Description = "The key, the prefix, or the first key of the range.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Argument<string?> _end = Arguments.NeverEmpty(new Argument<string?>("END")
    {
        Description = "The end of the range (exclusive).",
        Arity = ArgumentArity.ZeroOrOne,
    });

    private readonly Option<bool> _prefix = Arguments.Flag("--prefix", "All keys that start with KEY.");
    private readonly Option<bool> _fromKey = Arguments.Flag("--from-key", "All keys from KEY on.");
    private readonly Option<bool> _all = AllKeys.NewOption();
    private readonly ByteFormOptions _form;

    /// <summary>Adds them to a command.</summary>
    public PermissionRangeArguments(Command command)
    {
        command.With(_key, _end, _prefix, _fromKey, _all);
        _form = new ByteFormOptions(command, "KEY and END");
    }

    /// <summary>The format of the keys.</summary>
    public ByteForm FormOf(ParseResult parsed) => _form.Read(parsed);

    /// <summary>The range.</summary>
    /// <exception cref="UsageException">The arguments contradict each other, or the range is empty.</exception>
    public KeyRange Read(ParseResult parsed)
    {
        var form = FormOf(parsed);
        var (key, end) = (form.KeyOf("KEY", parsed.GetValue(_key)), form.KeyOf("END", parsed.GetValue(_end)));
        return (key, end, parsed.GetValue(_prefix), parsed.GetValue(_fromKey), parsed.GetValue(_all)) switch
        {
            (null, null, false, false, true) => KeyRange.All,
            ({ }, null, true, false, false) => KeyRange.Prefix(AllKeys.OrKey(parsed, key)),
            ({ }, null, false, true, false) => KeyRange.Between(AllKeys.OrKey(parsed, key), null),
            ({ Length: > 0 } only, null, false, false, false) => KeyRange.Only(only),
            ({ }, null, false, false, false) => throw new UsageException("the key must not be empty"),
            ({ } first, { } last, false, false, false) => first < last
                ? KeyRange.Between(AllKeys.OrKey(parsed, first, isPrefix: true), last)
                : throw new UsageException("END must sort after KEY"),
            _ => throw new UsageException("expected one of KEY, KEY END, KEY --prefix, KEY --from-key and --all-keys"),
        };
    }
}
