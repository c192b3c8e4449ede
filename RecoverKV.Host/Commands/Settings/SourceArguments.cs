using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Sources;

namespace RecoverKV.Host.Commands.Settings;

/// <summary>The arguments that <c>diff</c> and <c>apply</c> share.</summary>
internal sealed class SourceArguments
{
    private readonly Argument<string[]> _sources = new("SOURCE")
    {
        Arity = ArgumentArity.OneOrMore,
        Description = "A file, a directory with a file for each key, or - for standard input. A later source "
            + "overrides an earlier one.",
    };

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
        _sources.Validators.Add(result =>
        {
            var names = result.Tokens.Select(token => token.Value).ToList();
            if (names.Find(name => name != "-" && !Path.Exists(name)) is { } missing)
                result.AddError($"cannot read {missing}: no such file or directory");
            else if (names.Count(name => name == "-") > 1) result.AddError("standard input can be only one source");
        });
        command.Add(Arguments.NeverEmpty(_sources));
        _format = new LoadOptions(command.With(_prefix, _prune, _force, _sourcePrefix), readsSettings: true);
    }

    /// <summary>Checks the arguments, and returns the call that reads the whole source.</summary>
    public Func<RecoverKvClient, CancellationToken, Task<SourcePlan>> Read(ParseResult parsed)
    {
        var (names, prunes) = (parsed.GetRequiredValue(_sources), parsed.GetValue(_prune));
        var prefix = parsed.GetValue(_prefix) ?? throw new UsageException("--prefix is required");
        // This is what a variable that is not set leaves.
        if (prefix.StartsWith("--", StringComparison.Ordinal))
            throw new UsageException($"--prefix: expected a prefix, got the option {prefix}");
        var options = Array.ConvertAll(names, name => _format.Read(parsed, name) with { Prunes = prunes });
        return async (client, cancellation) =>
        {
            var view = await client.ReadViewAsync(ReadConsistency.Stale, cancellation);
            var sources = Array.ConvertAll(
                names, name => new KeySource(name, prefix, parsed.GetValue(_sourcePrefix), view, Warn));
            var plan = new SourcePlan(client, view, new SourceLayers(sources), prunes);
            try
            {
                foreach (var (source, each) in sources.Zip(options))
                {
                    await source.ReadAsync(() => LoadCommand.Open(_context, each.FileName), each, cancellation);
                    // A command that failed to generate a layer leaves an empty file.
                    if (prunes && source.Count == 0 && !parsed.GetValue(_force))
                        throw new UsageException(
                            $"{each.FileName} has no keys, so --prune would delete "
                            + (names.Length == 1 ? "the whole prefix" : "all that it had")
                            + "; add --force if you mean that");
                }

                return plan;
            }
            catch
            {
                plan.Dispose();
                throw;
            }
        };
    }

    private void Warn(string text) => _context.Terminal.Error.WriteLine(Printable.Line(text));
}
