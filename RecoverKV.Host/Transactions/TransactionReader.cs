using System.Globalization;
using System.Text.RegularExpressions;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Host.Commands.Options;
using RecoverKV.Host.Shell;

namespace RecoverKV.Host.Transactions;

/// <summary>
/// Reads a transaction as <c>etcdctl txn</c> takes it: conditions, such as <c>mod("key") = "3"</c>; an empty line; what
/// is done if all hold; an empty line; what is done if not. Words are quoted as in the shell.
/// </summary>
/// <param name="lines">Where it comes from.</param>
/// <param name="form">The form of keys and values.</param>
/// <param name="ask">Tells a person what is wanted, and what was wrong; null: nobody types, and what is wrong is an
/// error.</param>
/// <param name="warn">Receives a warning if more input may follow the transaction.</param>
internal sealed partial class TransactionReader(
    InputLines lines, ByteForm form, Action<string>? ask, Action<string>? warn = null)
{
    private const string Quotes = "\"'`";

    /// <summary>A caller may keep its pipe open until it has the result, so the end of the input may never
    /// come.</summary>
    private static readonly TimeSpan EndOfInputTimeout = TimeSpan.FromSeconds(1);

    private readonly TransactionRequests _requests = new(form);

    /// <inheritdoc cref="TransactionRequests.Leases"/>
    public IReadOnlyList<string> Leases => _requests.Leases;

    /// <summary>Reads it.</summary>
    /// <exception cref="UsageException">A line is invalid, the input ends before the last list does (its writer may
    /// have died), or the input continues after the transaction.</exception>
    public async Task<Transaction> ReadAsync(CancellationToken cancellation)
    {
        var transaction = new Transaction(
            await ListAsync("compares:", l => ConditionOf(SplitComparison(l)), cancellation),
            await ListAsync("success requests (get, put, del):", RequestOf, cancellation),
            await ListAsync("failure requests (get, put, del):", RequestOf, cancellation));
        if (ask is null) await ExpectEndAsync(cancellation);
        return transaction;
    }

    private async Task ExpectEndAsync(CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(EndOfInputTimeout);
        try
        {
            while (await lines.ReadAsync(timeout.Token) is { } line)
            {
                if (line.TrimStart() is not ([] or ['#', ..]))
                    throw new UsageException(
                        $"line {lines.Number}: the input continues after the third empty line, which ends the "
                        + "transaction; run txn once for each transaction; nothing was applied");
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            warn?.Invoke(
                $"{Failures.Prefix}warning: the input is still open; txn runs one transaction and reads nothing after "
                + $"line {lines.Number}");
        }
    }

    /// <summary>Splits a comparison into TARGET(KEY), the operator and the operand, however it is spaced.</summary>
    private static IReadOnlyList<string> SplitComparison(string line)
    {
        var words = WordSplitter.Split(line, Quotes);
        if (words is [[.., ')'], "=" or "!=" or "<" or ">", _]) return words;
        if (ComparisonParts().Match(line) is not { Success: true } match) return words;
        var parts = match.Groups;
        return WordSplitter.Split(
            $"{parts["target"]}({parts["key"].Value.Trim(' ', '\t')}) {parts["operator"]} {parts["operand"]}", Quotes);
    }

    [GeneratedRegex(
        """
        ^\s* (?<target>\w+) \s*
        \( (?<key>(?: "(?:\\.|[^"\\])*" | '[^']*' | `[^`]*` | [^"'`] )*?) \)
        \s* (?<operator>[!=<>]+) (?<operand>.*)
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex ComparisonParts();

    private TransactionOperation RequestOf(string line) => _requests.Read(WordSplitter.SplitRequest(line));

    /// <summary>Up to an empty line.</summary>
    private async Task<List<T>> ListAsync<T>(
        string title, Func<string, T> read, CancellationToken cancellation)
    {
        ask?.Invoke(title);
        var list = new List<T>();
        while (true)
        {
            var line = await lines.ReadAsync(cancellation) ?? throw new UsageException(
                $"incomplete transaction: expected an empty line after the {title.TrimEnd(':')}; nothing was applied");
            if (string.IsNullOrWhiteSpace(line)) return list;
            try
            {
                // A line with a comment is not the end; in others a # may begin a value.
                if (!line.TrimStart().StartsWith('#')) list.Add(read(line));
            }
            catch (UsageException e)
            {
                if (ask is null) throw new UsageException($"line {lines.Number}: {e.Message}");
                ask($"{e.Message}; try again:");
            }
        }
    }

    private Condition ConditionOf(IReadOnlyList<string> words)
    {
        if (words is not [[.. var left, ')'], var comparison, var right]
            || left.Split('(', 2) is not [var target, var key]) throw Wrong(words);
        var how = comparison switch
        {
            "=" or "==" => Comparison.Equal,
            "!=" => Comparison.NotEqual,
            ">" => Comparison.Greater,
            "<" => Comparison.Less,
            _ => throw Wrong(words),
        };
        var what = target switch
        {
            "ver" or "version" => ConditionTarget.Version,
            "c" or "create" => ConditionTarget.CreateRevision,
            "m" or "mod" => ConditionTarget.ModRevision,
            "val" or "value" => ConditionTarget.Value,
            "lease" => ConditionTarget.Lease,
            _ => throw Wrong(words),
        };
        var range = KeyRange.Only(new Key(form.Read("the key", key)));
        if (what == ConditionTarget.Value) return new Condition(range, what, how, 0, form.Read("the value", right));
        if (what == ConditionTarget.Lease)
        {
            _requests.Leases.Add(right);
            return new Condition(range, what, how, LeaseIds.Parse(right)
                ?? throw new UsageException($"lease: expected {LeaseIds.Spellings}, got \"{right}\""));
        }

        return long.TryParse(right, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? new Condition(range, what, how, number)
            : throw new UsageException($"{target}: expected a decimal integer, got \"{right}\"");
    }

    private static UsageException Wrong(IReadOnlyList<string> words) => new(
        "expected a comparison such as mod(\"key\") = \"3\" (create, mod, ver, value or lease, with =, !=, > or <), "
        + $"got: {string.Join(' ', words)}");
}
