using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Host.Records.Parsers;

namespace RecoverKV.Host.Records.Detection;

/// <summary>Tells apart NDJSON, a JSON array or object, and the exports of etcd and Consul.</summary>
internal static class JsonDetector
{
    /// <summary>An object with more properties than this is not taken for a single record.</summary>
    private const int MaxRecordProperties = 16;

    private static readonly string[] EtcdProperties = ["header", "kvs", "count", "more"];

    private static readonly string[] ConsulProperties =
        ["key", "flags", "value", "namespace", "partition", "lockindex", "createindex", "modifyindex", "session"];

    /// <summary>Whether the sample starts with an object or an array, and not with a title in brackets.</summary>
    public static bool StartsLikeJson(Sample sample)
    {
        var text = sample.Span.TrimStart(" \t\r\n"u8);
        if (text.StartsWith("//"u8) || text.StartsWith("/*"u8)) return new JsonOutline(text).Properties.Count > 0;
        return text is [(byte)'{' or (byte)'[', .. var rest]
            && rest.TrimStart(" \t\r\n"u8) is var next && (next.IsEmpty || "\"{}[]/"u8.Contains(next[0]));
    }

    /// <summary>What else a <c>.json</c> file may be, with its option; null if it can only be meant as settings.
    /// </summary>
    public static string? OtherThanSettings(Sample sample)
    {
        var first = new JsonOutline(sample.Span);
        // The outline ignores case, but the programs that write these do not.
        var hasKey = Has("\"key"u8) && first.HasKey;
        if (IsEtcdResponse(first) && (Has("\"kvs\""u8) || Has("\"cluster_id\""u8)) || hasKey && IsEtcdEntry(first))
            return "an export of etcd (--format etcd)";
        if (IsConsulEntry(first)) return "an export of Consul (--format consul)";
        if (hasKey && first.HasValue && !first.SpansLines && first.Root == JsonTokenType.StartObject)
            return "a record on each line, as in a dump (--format ndjson)";
        if (first.Root == JsonTokenType.StartArray || first.HasKey && first.HasValue && first.Properties.Count == 2)
            return "records (--format json)";
        return first.Properties.Keys.Any(name => name.Contains('/'))
            && !first.Properties.Values.Any(type => type is JsonTokenType.StartObject or JsonTokenType.StartArray)
                ? "keys and their values, since it is flat and its names have slashes (--format json)"
                : null;

        bool Has(ReadOnlySpan<byte> text) => sample.Span.IndexOf(text) >= 0;
    }

    /// <exception cref="UsageException">The input is ambiguous, or the sample is not valid JSON.</exception>
    public static InputLayout Detect(Sample sample, string? format)
    {
        var first = new JsonOutline(sample.Span);
        var layout = format switch
        {
            "ndjson" => Lines(sample, JsonDialect.Plain),
            "etcd" => Etcd(sample, first),
            "consul" => Document("consul", sample, JsonShape.List, JsonDialect.Consul),
            "json" => Plain(sample, first, JsonDialect.Plain),
            _ => Choose(sample, first),
        };

        // Parsing cannot resume after a syntax error in a document, so it is best found before anything is stored.
        if (layout.Format != "ndjson") _ = sample.Parse(layout.NewParser()).Count();
        return layout;
    }

    private static InputLayout Choose(Sample sample, JsonOutline first)
    {
        if (IsEtcdResponse(first)) return CheckEtcdValues(Etcd(sample, first));
        if (IsEtcdEntry(first)) return EtcdEntries(sample, first);
        if (IsConsulEntry(first)) return ConsulEntries(sample, first);
        if (IsLines(sample, first)) return Lines(sample, JsonDialect.Detected);
        if (!IsMap(first)) return Plain(sample, first, JsonDialect.Detected);
        if (first.HasKey && first.HasValue && first.Properties.Count <= MaxRecordProperties)
        {
            throw new UsageException(
                "the JSON object may be one record, as it has \"key\" and \"value\", or hold one record per property; "
                + "put it in an array for the former, or use --format json for the latter");
        }

        var nested = first.Properties
            .FirstOrDefault(property => property.Value is JsonTokenType.StartObject or JsonTokenType.StartArray).Key;
        if (nested is null) return Plain(sample, first, JsonDialect.Detected);
        throw new UsageException(
            $"the JSON object is nested: \"{Printable.Excerpt(nested, 60)}\" holds an object or an array; "
            + (sample.Span.IndexOf("\"mod_revision\""u8) >= 0 ? "extract etcd's entries from it to load them, or " : "")
            + "use --format json to store such values as JSON text");
    }

    private static bool IsLines(Sample sample, JsonOutline first)
    {
        if (first.Root == JsonTokenType.StartArray) return false;
        if (first.Root != JsonTokenType.StartObject) return true;
        // After a broken first line, the following lines decide.
        if (first.IsMalformed
            && sample.Parse(new JsonLinesParser(sample.LineEnd, JsonDialect.Plain)).Take(3).Any(r => r.Error is null))
            return true;
        if (first.SpansLines) return false;
        return first.HasSuccessor || first.HasKey && first.HasValue && sample.LineLength >= 0
            || (first.HasKey || first.HasValue) && first.Properties.Count <= MaxRecordProperties;
    }

    private static bool IsMap(JsonOutline first) =>
        first is { Root: JsonTokenType.StartObject, HasSuccessor: false }
        && !(first.HasKey && first.HasValue && first.Properties.Count == 2);

    private static bool IsEtcdResponse(JsonOutline first) => first.Properties.Keys.All(EtcdProperties.Contains)
        && (first.Has("header", JsonTokenType.StartObject) || first.Has("kvs", JsonTokenType.StartArray));

    // Protocol Buffers' JSON has the names of `scan --json`, but writes the numbers as strings.
    private static bool IsEtcdEntry(JsonOutline first) => first.HasKey
        && (first.Properties.Keys.Any(Base64Text.IsEtcdField) || first.Has("modrevision", JsonTokenType.String));

    private static bool IsConsulEntry(JsonOutline first) => first.HasKey
        && (first.Properties.Keys.Any(Base64Text.IsConsulField)
            || first.Has("flags", JsonTokenType.Number) && first.Properties.Keys.All(ConsulProperties.Contains));

    /// <summary>etcd's entries without the response around them. A filter such as jq may have decoded them.</summary>
    private static InputLayout EtcdEntries(Sample sample, JsonOutline first)
    {
        var (plain, written) = AsWritten(sample, first);
        if (Base64Text.AreMostlyPlain(written.Select(record => record.Key))
            && Base64Text.AreMostlyPlain(written.Select(record => record.Value))) return plain;
        var layout = Etcd(sample, first);
        var records = sample.Parse(layout.NewParser()).ToList();
        // A decoded key such as /foo is valid base64 too.
        return records.TrueForAll(r => r.Error is null)
            && (plain.Format != "ndjson" || Base64Text.HasText(records.Select(r => r.Record.Key)))
            ? CheckEtcdValues(layout)
            : throw new UsageException(
                "the input has the properties of etcd's entries, but its keys and values are not clearly all base64; "
                + $"use --format etcd to decode them or --format {plain.Format} to store them as they are");
    }

    private static InputLayout ConsulEntries(Sample sample, JsonOutline first)
    {
        var (plain, written) = AsWritten(sample, first);
        if (plain.Format == "ndjson" && Base64Text.AreMostlyPlain(written.Select(record => record.Value))) return plain;
        var layout = Document("consul", sample, JsonShape.List, JsonDialect.Consul);
        var records = sample.Parse(layout.NewParser()).ToList();
        // A decoded value such as true is valid base64 too.
        return records.TrueForAll(r => r.Error is null)
            && (plain.Format != "ndjson" || Base64Text.HasText(records.Select(r => r.Record.Value)))
            ? layout
            : throw new UsageException(
                "the input has the properties of a Consul export, but its values are not clearly all base64; use "
                + $"--format consul to decode them or --format {plain.Format} to store them as they are");
    }

    /// <summary>The layout that decodes nothing, and its records.</summary>
    private static (InputLayout Layout, List<Record> Records) AsWritten(Sample sample, JsonOutline first)
    {
        var layout = IsLines(sample, first)
            ? Lines(sample, JsonDialect.Plain)
            : Document("json", sample, JsonShape.List, JsonDialect.Plain);
        return (layout, [.. sample.Parse(layout.NewParser()).Where(r => r.Error is null).Select(r => r.Record)]);
    }

    /// <summary>etcd omits empty values, so an export without values would overwrite every key with nothing.</summary>
    private static InputLayout CheckEtcdValues(InputLayout layout)
    {
        var records = layout.Records.Parse(layout.NewParser()).Where(r => r.Error is null).ToList();
        return records.Count < 2 || records.Exists(r => r.Record.Value.Length > 0) ? layout : throw new UsageException(
            "the etcd export has no values, as with --keys-only; use --format etcd to store empty values");
    }

    public static InputLayout Lines(Sample sample, JsonDialect dialect) =>
        new("ndjson", sample, () => new JsonLinesParser(sample.LineEnd, dialect));

    private static InputLayout Plain(Sample sample, JsonOutline first, JsonDialect dialect) =>
        Document("json", sample, IsMap(first) ? JsonShape.Map : JsonShape.List, dialect);

    private static InputLayout Etcd(Sample sample, JsonOutline first) => Document(
        "etcd", sample, IsEtcdResponse(first) ? JsonShape.EtcdResponse : JsonShape.List, JsonDialect.Etcd);

    private static InputLayout Document(string format, Sample sample, JsonShape shape, JsonDialect dialect) =>
        new(format, sample, () => new JsonDocumentParser(shape, dialect, sample.FirstLine));
}
