using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Commands.Options;

namespace RecoverKV.Host.Transactions;

/// <summary>The requests of a transaction: put, get and del. They accept the options of <c>etcdctl</c>.</summary>
internal sealed class TransactionRequests
{
    private readonly Command _root = new("txn");
    private readonly Dictionary<Command, Func<ParseResult, TransactionOperation>> _requests = [];

    /// <summary>With keys and values in this form.</summary>
    public TransactionRequests(ByteForm form)
    {
        AddPut(form);
        AddGet(form);
        AddDelete(form);
        Spellings.AddTo(_root);
    }

    /// <summary>The lease ids that have been read, as they were written.</summary>
    public List<string> Leases { get; } = [];

    /// <summary>Makes an operation of the words of a request.</summary>
    /// <exception cref="UsageException">They are none.</exception>
    public TransactionOperation Read(IReadOnlyList<string> words)
    {
        var parsed = Cli.Parse(_root, words);
        Leases.AddRange(LeaseIds.Given(parsed));
        return _requests[parsed.CommandResult.Command](parsed);
    }

    private void AddPut(ByteForm form)
    {
        var (key, previous) = (Arguments.Key(), Arguments.Previous());
        var value = new Argument<string?>("VALUE") { Arity = ArgumentArity.ZeroOrOne };
        var keepValue = Arguments.Flag("--ignore-value", "");
        var command = new Command("put") { key, value, previous, keepValue };
        command.Validators.Add(result =>
        {
            if (result.GetResult(value)?.Tokens.Count is 1 == result.GetValue(keepValue))
                result.AddError("put: specify exactly one of VALUE and --ignore-value");
        });
        var life = new KeyLifeOptions(command);
        Add(command, parsed =>
        {
            var options = life.Read(parsed) ?? new PutOptions();
            return new TransactionOperation.Put(
                new Key(form.Read("KEY", parsed.GetRequiredValue(key))),
                form.Read("VALUE", parsed.GetValue(value) ?? ""), options.Lease,
                Operation.MillisecondsOf(options.TimeToLive), parsed.GetValue(previous),
                parsed.GetValue(keepValue), options.KeepLease);
        });
    }

    private void AddGet(ByteForm form)
    {
        var command = new Command("get");
        var range = new RequestRange(command, form);
        var limit = Arguments.Limit("");
        var revision = Arguments.Revision("");
        var keysOnly = Arguments.Flag("--keys-only", "");
        var countOnly = Arguments.Flag("--count-only", "");
        var sortBy = OneOf("--sort-by", "KEY", "VERSION", "CREATE", "MODIFY", "VALUE");
        var order = OneOf("--order", "ASCEND", "DESCEND");
        command.With(limit, revision, keysOnly, countOnly, sortBy, order);
        Add(command, parsed => Operation.Read(new()
        {
            Range = range.Read(parsed),
            Limit = parsed.GetValue(limit) is < long.MaxValue and var most ? most : 0,
            Revision = parsed.GetValue(revision),
            KeysOnly = parsed.GetValue(keysOnly),
            CountOnly = parsed.GetValue(countOnly),
            SortBy = parsed.GetValue(sortBy)?.ToUpperInvariant() switch
            {
                "VERSION" => SortTarget.Version,
                "CREATE" => SortTarget.CreateRevision,
                "MODIFY" => SortTarget.ModRevision,
                "VALUE" => SortTarget.Value,
                _ => SortTarget.Key,
            },
            Descending = parsed.GetValue(order)?.ToUpperInvariant() == "DESCEND",
        }));
    }

    private void AddDelete(ByteForm form)
    {
        var (command, previous) = (new Command("del"), Arguments.Previous());
        command.Aliases.Add("delete");
        var range = new RequestRange(command, form);
        command.Add(previous);
        Add(command, parsed => Operation.Delete(range.Read(parsed), parsed.GetValue(previous)));
    }

    private void Add(Command command, Func<ParseResult, TransactionOperation> read)
    {
        // Without it the parser sees no request in it.
        command.SetAction(static _ => { });
        _root.Add(command);
        _requests.Add(command, read);
    }

    private static Option<string> OneOf(string name, params string[] values)
    {
        var option = new Option<string>(name);
        option.AcceptOnlyFromAmong(StringComparer.OrdinalIgnoreCase, values);
        return option;
    }

    /// <summary>One key; those below another one; all that begin with it, or from it on.</summary>
    private sealed class RequestRange
    {
        private readonly Argument<string?> _key = new("KEY") { Arity = ArgumentArity.ZeroOrOne };
        private readonly Argument<string?> _end = new("RANGE_END") { Arity = ArgumentArity.ZeroOrOne };
        private readonly Option<bool> _prefix = Arguments.Flag("--prefix", "");
        private readonly Option<bool> _fromKey = Arguments.Flag("--from-key", "");
        private readonly ByteForm _form;

        public RequestRange(Command command, ByteForm form)
        {
            _form = form;
            command.With(_key, _end, _prefix, _fromKey, AllKeys.NewOption());
        }

        public KeyRange Read(ParseResult parsed)
        {
            var key = _form.KeyOf("KEY", parsed.GetValue(_key));
            // As in etcd: no end is none, and one that is not behind the key leaves nothing between.
            var end = parsed.GetValue(_end) is { Length: > 0 } word ? _form.KeyOf("RANGE_END", word) : null;
            return (end, parsed.GetValue(_prefix) || AllKeys.IsGiven(parsed), parsed.GetValue(_fromKey)) switch
            {
                (null, true, false) => KeyRange.Prefix(AllKeys.OrKey(parsed, key)),
                (null, false, true) => KeyRange.Between(AllKeys.OrKey(parsed, key), null),
                (null, false, false) => KeyRange.Only(AllKeys.OrKey(parsed, key)),
                ({ } to, false, false) when AllKeys.OrKey(parsed, key, isPrefix: true) is var first =>
                    KeyRange.Between(first, to > first ? to : first),
                _ => throw new UsageException("specify at most one of RANGE_END, --prefix, --from-key and --all-keys"),
            };
        }
    }
}
