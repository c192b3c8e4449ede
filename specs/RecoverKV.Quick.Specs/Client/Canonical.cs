using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text.Json.Serialization;
using Google.Protobuf;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Specs.Client;

/// <summary>
/// The content of a message as text, by the names of its properties: the same for a record and for the message that
/// protoc made of its schema. So two fields of one type that were exchanged are seen.
/// </summary>
internal static class Canonical
{
    // Fields of the schema that are internal in the records.
    private static readonly string[] InternalFields = ["ModRevision", "Principal", "Time"];

    internal static string Text(object? value, Type? declared = null) => value switch
    {
        // On the wire an absent version is an empty one, and an absent string an empty one.
        null when declared == typeof(Version) => "{ModRevision=0,Uid=0,Value=}",
        null when declared == typeof(V1.KeyRange) => "{From=,To=}",
        null when declared == typeof(DateTimeOffset?) => "0",
        null => "",
        DateTimeOffset time => Text(time.ToUnixTimeSeconds()),
        string s => s,
        Key k => Convert.ToHexString(k.Bytes.Span),
        ReadOnlyMemory<byte> m => Convert.ToHexString(m.Span),
        Guid g => g == Guid.Empty ? "" : Convert.ToHexString(g.ToByteArray(bigEndian: true)),
        ByteString b => Convert.ToHexString(b.Span),
        Enum e => Convert.ToInt64(e, CultureInfo.InvariantCulture).ToString(CultureInfo.InvariantCulture),
        IEnumerable items => Items(items),
        IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
        bool b => b ? "1" : "0",
        TransactionOperation o => OneOfFour(o),
        (long lease, long granted) => Text(new V1.EndedLease { Lease = lease, Granted = granted }),
        UndoRoom room => Text(new V1.DeleteRoom
        {
            SmallBytes = room.Bytes,
            KeepSeconds = room.KeepSeconds,
            Outgrown = room.IsOutgrown,
            KnowsGrowth = room.FreeBytes is not null,
            GrowthBytes = room.FreeBytes ?? 0,
        }),
        _ => Properties(value),
    };

    // The schema has one message with a field for each kind.
    private static string OneOfFour(TransactionOperation operation)
    {
        var (put, delete, read, nested) = operation switch
        {
            TransactionOperation.Delete => ("", Properties(operation), "", ""),
            TransactionOperation.Read o => ("", "", Text(o.Query), ""),
            TransactionOperation.Nested o => ("", "", "", Text(o.Transaction)),
            _ => (Properties(operation), "", "", ""),
        };
        return $"{{Delete={delete},Nested={nested},Put={put},Read={read}}}";
    }

    private static string Items(IEnumerable items)
    {
        var element = items.GetType().GetGenericArguments().FirstOrDefault() ?? items.GetType().GetElementType();
        return "[" + string.Join(",", items.Cast<object?>().Select(i => Text(i, element))) + "]";
    }

    private static string Properties(object value)
    {
        var properties = value.GetType()
            .GetProperties(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance)
            .Where(p => p.GetMethod!.IsPublic || InternalFields.Contains(p.Name))
            .Where(p => p.GetIndexParameters().Length == 0)
            .Where(p => p.Name is not (
                "Encoded" or "Command" or "Descriptor" or "Parser" or "HasExpectedUid" or "HasTo" or "CommonVersion"))
            // NodeFiguresSpec covers this field, which is internal in the record.
            .Where(p => value is not V1.NodeStatus || p.Name != "Figures")
            // These are only other forms of the value.
            .Where(p => value is not KeyValue || p.Name != "Text")
            .Where(p => !p.IsDefined(typeof(JsonIgnoreAttribute)))
            .OrderBy(NameInSchema, StringComparer.Ordinal)
            .Select(p => $"{NameInSchema(p)}={Text(Get(value, p), p.PropertyType)}");
        return "{" + string.Join(",", properties) + "}";
    }

    private static string NameInSchema(PropertyInfo property) =>
        property.PropertyType == typeof(UndoRoom) ? nameof(V1.DeleteRoom) : property.Name;

    private static object? Get(object value, PropertyInfo property) => (value, property.Name) switch
    {
        (V1.WriteOperation { HasExpectedUid: false }, "ExpectedUid") => null,
        // On the wire a command is the value of the only operation.
        (WriteRequest { Command: { } command }, "Operations") =>
            new[] { new CommandOperation(CommandCodec.KindOf(command), command) },
        (V1.WriteOperation { Kind: >= V1.OperationKind.Transaction } operation, "Value") => CommandIn(operation),
        // On the wire the versions of a change do not repeat its key.
        (KeyChange change, _) when property.GetValue(value) is KeyValue version && version.Key == change.Key =>
            version with { Key = default },
        _ => property.GetValue(value),
    };

    private static IMessage CommandIn(V1.WriteOperation operation) => operation.Kind switch
    {
        V1.OperationKind.Transaction or V1.OperationKind.UnboundedTransaction =>
            V1.Transaction.Parser.ParseFrom(operation.Value),
        V1.OperationKind.GrantLease => V1.GrantLease.Parser.ParseFrom(operation.Value),
        V1.OperationKind.RevokeLease => V1.RevokeLease.Parser.ParseFrom(operation.Value),
        V1.OperationKind.Compact => V1.Compact.Parser.ParseFrom(operation.Value),
        V1.OperationKind.AdvanceLeaseClock => V1.AdvanceLeaseClock.Parser.ParseFrom(operation.Value),
        V1.OperationKind.ChangeAccess => V1.ChangeAccess.Parser.ParseFrom(operation.Value),
        _ => V1.EndLeases.Parser.ParseFrom(operation.Value),
    };

    private sealed record CommandOperation(
        OperationKind Kind, Command Value, string Key = "", long? ExpectedUid = null);
}
