using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Sources;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands.Settings;

/// <summary>The arguments that <c>diff</c> and <c>apply</c> share.</summary>
internal sealed class SourceArguments
{
    private readonly Argument<string> _source =
        Arguments.Text("SOURCE", "A file, a directory with a file for each key, or - for standard input.");

    private readonly Option<string?> _prefix = Arguments.Text(
        "--prefix", "PREFIX", "Where the keys belong. A / is added unless it ends with / or :. Required.");

    private readonly Option<string?> _sourcePrefix = new("--source-prefix")
    {
        HelpName = "PREFIX",
        Description = "Take the source's keys below this prefix, and move them to --prefix. With '', all keys are "
            + "relative. Default: --prefix if they begin with it, as in a dump, and otherwise ''.",
    };

    private readonly Option<bool> _prune = Arguments.Flag(
        "--prune", "Also delete the keys below the prefix that the source lacks, except those with a lease or TTL.");

    private readonly Option<bool> _force = Arguments.Flag("--force", "Allow --prune with an empty source.");

    private readonly CommandContext _context;
    private readonly LoadOptions _format;

    public SourceArguments(CommandContext context, Command command)
    {
        _context = context;
        _source.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: not "-" and var name }] && !Path.Exists(name))
                result.AddError($"cannot read {name}: no such file or directory");
        });
        command.Add(_source);
        _format = new LoadOptions(command.With(_prefix, _prune, _force, _sourcePrefix), readsSettings: true);
    }

    /// <summary>Checks the arguments, and returns the call that reads the whole source.</summary>
    public Func<RecoverKvClient, CancellationToken, Task<SourcePlan>> Read(ParseResult parsed)
    {
        var (name, isForced) = (parsed.GetRequiredValue(_source), parsed.GetValue(_force));
        var prefix = parsed.GetValue(_prefix) ?? throw new UsageException("--prefix is required");
        // This is what a variable that is not set leaves.
        if (prefix.StartsWith("--", StringComparison.Ordinal))
            throw new UsageException($"--prefix: expected a prefix, got the option {prefix}");
        var options = _format.Read(parsed, name) with { Prunes = parsed.GetValue(_prune) };
        return async (client, cancellation) =>
        {
            var view = await client.ReadViewAsync(ReadConsistency.Stale, cancellation);
            var source = new KeySource(name, prefix, parsed.GetValue(_sourcePrefix), view, Warn);
            var plan = new SourcePlan(client, view, source, parsed.GetValue(_prune));
            try
            {
                await source.ReadAsync(() => LoadCommand.Open(_context, name), options, cancellation);
                return source.Count > 0 || isForced || !parsed.GetValue(_prune) ? plan : throw new UsageException(
                    $"{name} has no keys, so --prune would delete the whole prefix; add --force if you mean that");
            }
            catch
            {
                plan.Dispose();
                throw;
            }
        };
    }

    private void Warn(string text) => _context.Terminal.Error.WriteLine(FailureText.OneLine(text));
}
