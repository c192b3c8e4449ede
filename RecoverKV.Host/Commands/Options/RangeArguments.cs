using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Options;

namespace RecoverKV.Host.Commands;

/// <summary>The key range of a command: PREFIX, or <c>--from</c> and <c>--to</c>. The default is all keys.</summary>
internal sealed class RangeArguments
{
    private readonly Option<string?> _from;
    private readonly Option<string?> _to;

    /// <summary>Adds them to a command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="verb">What it does with the keys.</param>
    public RangeArguments(Command command, string verb)
    {
        Prefix = new Argument<string?>("PREFIX")
        {
            Description = $"{verb} the keys that start with this prefix. Default: all keys.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        _from = Arguments.Text("--from", "KEY", "The first key of the range (inclusive).");
        _to = Arguments.Text("--to", "KEY", "The end of the range (exclusive).");
        command.Add(Prefix);
        command.Add(_from);
        command.Add(_to);
        command.Add(AllKeys.NewOption());
        command.Add(Arguments.Flag("--prefix", "Accepted as in etcdctl. It has no effect: PREFIX is always a prefix."));
    }

    /// <summary>What the keys begin with.</summary>
    public Argument<string?> Prefix { get; }

    /// <summary>The range.</summary>
    /// <param name="parsed">The call.</param>
    /// <param name="form">The form of the words.</param>
    /// <param name="prefix">What was given as PREFIX.</param>
    /// <exception cref="UsageException">They contradict each other, or have another form.</exception>
    public KeyRange Read(ParseResult parsed, ByteForm form, string? prefix)
    {
        var from = form.KeyOf("--from", parsed.GetValue(_from));
        var to = form.KeyOf("--to", parsed.GetValue(_to));
        if (prefix is not null || AllKeys.IsGiven(parsed))
        {
            var begin = AllKeys.OrKey(parsed, form.KeyOf("PREFIX", prefix), isPrefix: true);
            return from is null && to is null
                ? KeyRange.Prefix(begin)
                : throw new UsageException(
                    $"{(prefix is null ? AllKeys.Name : "PREFIX")} cannot be used with --from or --to");
        }

        if (from is { } first && to is { } end && end < first)
            throw new UsageException("--to must not sort before --from");
        return KeyRange.Between(from, to);
    }
}
