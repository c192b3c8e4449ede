using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Host.Commands;

/// <summary><c>get KEY [--prefix] [--revision N] [--stale|--available] [--with-uid] [--with-revisions] [--raw]
/// [--hex|--base64] [--json]</c></summary>
internal static class GetCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        GetRange range = null!;
        var revision = Arguments.Revision("Read the value as of this revision.");
        var stale = Arguments.Stale();
        var available = Arguments.Flag(
            "--available",
            "Accept possibly stale data from a node that cannot reach any peer. The node must run with "
            + "recoverkv.on-partition = available.");
        var withUid = Arguments.Flag(
            "--with-uid", "First print a line with the uid of the write that set the value, for use with `cas --uid`.");
        var withRevisions = Arguments.Flag(
            "--with-revisions",
            "First print a line with the fields that `txn` can compare: create, mod, ver and lease.");
        var raw = Arguments.Flag("--raw", "Print no newline after the value, so that `put` can read it back.");
        var command = context.NewCommand("get", "Print the value of a key", parsed =>
        {
            var key = words.KeyOf(parsed);
            var consistency = parsed.GetValue(stale) ? ReadConsistency.Stale
                : parsed.GetValue(available) ? ReadConsistency.Available
                : ReadConsistency.Linearizable;
            if (parsed.GetValue(raw) && (range.IsRequested(parsed) || JsonOutput.IsRequested(parsed)))
                throw new UsageException("--raw applies only to a single key, and not to --json");
            if (range.IsRequested(parsed))
            {
                if (parsed.GetValue(available) || parsed.GetValue(withUid) || parsed.GetValue(withRevisions))
                    throw new UsageException("--available, --with-uid and --with-revisions apply only to a single key");
                return range.Read(
                    context.Terminal, parsed, key, words.FormOf(parsed),
                    new ScanOptions { Revision = parsed.GetValue(revision), Consistency = consistency });
            }

            var query = new RangeQuery { Range = KeyRange.Only(key), Revision = parsed.GetValue(revision) };
            var isOfRange = query.Revision > 0 || parsed.GetValue(withRevisions);
            if (isOfRange && consistency == ReadConsistency.Available)
                throw new UsageException("--available cannot be used with --revision or --with-revisions");
            // Only a range read returns the revisions that the JSON object contains.
            var isJson = JsonOutput.IsRequested(parsed);
            isOfRange |= isJson && consistency != ReadConsistency.Available;
            return async (client, cancellation) =>
            {
                KeyValue? item = null;
                if (isOfRange && (await client.RangeAsync(query, consistency, cancellation)).Items is [var one])
                    item = one;
                var found = isOfRange
                    ? item is null ? null : new Version(item.Value, item.Uid)
                    : (await client.GetAsync(key, consistency, cancellation)).Version;
                if (found is null)
                {
                    context.Terminal.Error.WriteLine($"recoverkv: absent: {words.Name(parsed)}");
                    return ExitCode.Negative;
                }

                if (isJson)
                {
                    WriteJson(context.Terminal, key, found, item, words.FormOf(parsed));
                    return ExitCode.Done;
                }

                if (parsed.GetValue(withUid)) context.Terminal.Out.WriteLine($"uid {found.Uid}");
                if (parsed.GetValue(withRevisions))
                    context.Terminal.Out.WriteLine(
                        $"create {item!.CreateRevision} mod {item.ModRevision} ver {item.Version} lease {item.Lease}");
                VersionOutput.WriteValue(
                    context.Terminal, found.Value.Span, words.FormOf(parsed), endsLine: !parsed.GetValue(raw));
                return ExitCode.Done;
            };
        });
        words = KeyArguments.Key(command, mayBeAll: true);
        command.With(revision, stale, available, withUid, withRevisions, raw);
        range = new GetRange(command);
        return command.With(JsonOutput.NewOption());
    }

    private static void WriteJson(Terminal terminal, Key key, Version found, KeyValue? item, ByteForm form) =>
        JsonOutput.Write(terminal, json =>
        {
            if (item is not null)
            {
                json.WriteItem(item, form);
                return;
            }

            json.WriteBytes("key", key.Bytes, form);
            json.WriteBytes("value", found.Value, form);
            json.WriteNumber("uid", found.Uid);
        });
}
