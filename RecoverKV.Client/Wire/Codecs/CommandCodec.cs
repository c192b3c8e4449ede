using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of <see cref="Command"/>s: each is the value of the only operation of its write, whose kind
/// says which it is. Stateless.</summary>
internal static class CommandCodec
{
    /// <summary>Transactions may be nested so deep; a decoder must come to an end.</summary>
    internal const int Depth = 32;

    /// <summary>Conditions and operations of one transaction, those within it included, however its nodes are
    /// configured.</summary>
    internal const int Elements = 4096;

    internal static OperationKind KindOf(Command command) => command switch
    {
        Transaction { IsUnbounded: true } => OperationKind.UnboundedTransaction,
        Transaction => OperationKind.Transaction,
        GrantLease => OperationKind.GrantLease,
        RevokeLease => OperationKind.RevokeLease,
        Compact => OperationKind.Compact,
        EndLeases => OperationKind.EndLeases,
        AdvanceLeaseClock => OperationKind.AdvanceLeaseClock,
        ChangeAccess => OperationKind.ChangeAccess,
        _ => throw new ArgumentException($"{command.GetType().Name} is not a command.", nameof(command)),
    };

    internal static ReadOnlyMemory<byte> Encode(Command command)
    {
        var writer = new WireWriter();
        switch (command)
        {
            case Transaction m:
                Write(writer, m);
                break;
            case GrantLease m:
                writer.Int(1, m.Lease);
                writer.Int(2, m.TimeToLive);
                break;
            case RevokeLease m:
                writer.Int(1, m.Lease);
                writer.Int(2, m.Granted);
                break;
            case Compact m:
                writer.Int(1, m.Revision);
                break;
            case ChangeAccess m:
                AccessCodec.Write(writer, m);
                break;
            case AdvanceLeaseClock m:
                writer.Int(1, m.Elapsed);
                writer.Bool(2, m.IsTakeover);
                foreach (var lease in m.Renewed) writer.AlwaysInt(3, lease);
                break;
            case EndLeases m:
                foreach (var (lease, granted) in m.Leases)
                {
                    var mark = writer.Begin(1);
                    writer.Int(1, lease);
                    writer.Int(2, granted);
                    writer.End(mark);
                }

                break;
        }

        return writer.Memory;
    }

    /// <summary>Reads one, and counts what it consists of.</summary>
    internal static Command Decode(OperationKind kind, ReadOnlyMemory<byte> encoded, out int elements)
    {
        elements = 0;
        switch (kind)
        {
            case OperationKind.Transaction: return ReadTransaction(encoded, Depth, ref elements);
            case OperationKind.UnboundedTransaction:
                return ReadTransaction(encoded, Depth, ref elements) with { IsUnbounded = true };
            case OperationKind.EndLeases: return ReadEndLeases(encoded, ref elements);
            case OperationKind.AdvanceLeaseClock: return ReadAdvanceLeaseClock(encoded, ref elements);
            case OperationKind.ChangeAccess: return AccessCodec.DecodeChange(encoded);
        }

        var (first, second) = ReadPair(encoded);
        return kind switch
        {
            OperationKind.GrantLease => new GrantLease(first, second),
            OperationKind.RevokeLease => new RevokeLease(first, second),
            OperationKind.Compact => new Compact(first),
            _ => throw new FormatException("The write is malformed: no command."),
        };
    }

    private static void Write(WireWriter writer, Transaction transaction)
    {
        foreach (var condition in transaction.Conditions)
        {
            var mark = writer.Begin(1);
            RangesCodec.Write(writer, 1, condition.Range);
            writer.Int(2, (long)condition.Target);
            writer.Int(3, (long)condition.Comparison);
            writer.Int(4, condition.Number);
            writer.Bytes(5, condition.Value.Span);
            writer.End(mark);
        }

        foreach (var operation in transaction.Then) Write(writer, 2, operation);
        foreach (var operation in transaction.Else) Write(writer, 3, operation);
    }

    private static void Write(WireWriter writer, int field, TransactionOperation operation)
    {
        var mark = writer.Begin(field);
        int inner;
        switch (operation)
        {
            case TransactionOperation.Put m:
                inner = writer.Begin(1);
                writer.Bytes(1, m.Key.Bytes.Span);
                writer.Bytes(2, m.Value.Span);
                writer.Int(3, m.Lease);
                writer.Int(4, m.TimeToLive);
                writer.Bool(5, m.ReturnPrevious);
                writer.Bool(6, m.KeepValue);
                writer.Bool(7, m.KeepLease);
                writer.End(inner);
                break;
            case TransactionOperation.Delete m:
                inner = writer.Begin(2);
                RangesCodec.Write(writer, 1, m.Range);
                writer.Bool(2, m.ReturnPrevious);
                writer.End(inner);
                break;
            case TransactionOperation.Read m:
                RangesCodec.Write(writer, 3, m.Query);
                break;
            case TransactionOperation.Nested m:
                inner = writer.Begin(4);
                Write(writer, m.Transaction);
                writer.End(inner);
                break;
        }

        writer.End(mark);
    }

    private static Transaction ReadTransaction(ReadOnlyMemory<byte> encoded, int depth, ref int elements)
    {
        if (depth == 0) throw new FormatException($"Transactions can be nested at most {Depth} levels deep.");
        var conditions = new List<Condition>();
        var then = new List<TransactionOperation>();
        var otherwise = new List<TransactionOperation>();
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            if (++elements > Elements)
                throw new FormatException($"A transaction can have at most {Elements} conditions and operations.");
            switch (field)
            {
                case 1: conditions.Add(ReadCondition(reader.Bytes())); break;
                case 2: then.Add(ReadOperation(reader.Bytes(), depth, ref elements)); break;
                case 3: otherwise.Add(ReadOperation(reader.Bytes(), depth, ref elements)); break;
                default: reader.Skip(); break;
            }
        }

        return new Transaction(conditions, then, otherwise);
    }

    private static Condition ReadCondition(ReadOnlyMemory<byte> encoded)
    {
        var range = KeyRange.All;
        var target = ConditionTarget.Version;
        var comparison = Comparison.Equal;
        long number = 0;
        ReadOnlyMemory<byte> value = default;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: range = RangesCodec.ReadRange(reader.Bytes()); break;
                case 2: target = reader.ConditionTarget(); break;
                case 3: comparison = reader.Comparison(); break;
                case 4: number = reader.Int(); break;
                case 5: value = reader.Bytes(); break;
                default: reader.Skip(); break;
            }
        }

        return new Condition(range, target, comparison, number, value);
    }

    private static TransactionOperation ReadOperation(ReadOnlyMemory<byte> encoded, int depth, ref int elements)
    {
        TransactionOperation? operation = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: operation = ReadPut(reader.Bytes()); break;
                case 2: operation = ReadDelete(reader.Bytes()); break;
                case 3: operation = new TransactionOperation.Read(RangesCodec.ReadQuery(reader.Bytes())); break;
                case 4:
                    operation = new TransactionOperation.Nested(
                        ReadTransaction(reader.Bytes(), depth - 1, ref elements));
                    break;
                default: reader.Skip(); break;
            }
        }

        return operation ?? throw new FormatException("The transaction contains an unknown kind of operation.");
    }

    private static TransactionOperation.Put ReadPut(ReadOnlyMemory<byte> encoded)
    {
        ReadOnlyMemory<byte> key = default, value = default;
        long lease = 0, timeToLive = 0;
        bool previous = false, keepValue = false, keepLease = false;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: key = reader.Bytes(); break;
                case 2: value = reader.Bytes(); break;
                case 3: lease = reader.Int(); break;
                case 4: timeToLive = reader.Int(); break;
                case 5: previous = reader.Bool(); break;
                case 6: keepValue = reader.Bool(); break;
                case 7: keepLease = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        return new TransactionOperation.Put(new Key(key), value, lease, timeToLive, previous, keepValue, keepLease);
    }

    private static TransactionOperation.Delete ReadDelete(ReadOnlyMemory<byte> encoded)
    {
        var range = KeyRange.All;
        var previous = false;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: range = RangesCodec.ReadRange(reader.Bytes()); break;
                case 2: previous = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        return new TransactionOperation.Delete(range, previous);
    }

    private static (long, long) ReadPair(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return (m.Int(1), m.Int(2));
    }

    private static EndLeases ReadEndLeases(ReadOnlyMemory<byte> encoded, ref int elements)
    {
        var m = new WireMessage(encoded);
        var leases = m.Messages(1, ReadPair, Elements);
        elements += leases.Length;
        return new EndLeases(leases);
    }

    private static AdvanceLeaseClock ReadAdvanceLeaseClock(ReadOnlyMemory<byte> encoded, ref int elements)
    {
        var m = new WireMessage(encoded);
        var renewed = m.Ints(3, Elements);
        elements += renewed.Length;
        return new AdvanceLeaseClock(Elapsed: m.Int(1), IsTakeover: m.Bool(2), renewed);
    }

    /// <summary>Of answers.</summary>
    internal static void Write(WireWriter writer, int field, TransactionOutcome outcome)
    {
        var mark = writer.Begin(field);
        writer.Bool(1, outcome.Succeeded);
        foreach (var operation in outcome.Outcomes)
        {
            var inner = writer.Begin(2);
            foreach (var item in operation.Items) RangesCodec.Write(writer, 1, item);
            writer.Int(2, operation.Count);
            writer.Bool(3, operation.More);
            if (operation.Transaction is { } nested) Write(writer, 4, nested);
            writer.End(inner);
        }

        writer.Bool(3, outcome.IsOmitted);
        writer.Bool(4, outcome.Changed);
        writer.End(mark);
    }

    /// <summary>Of answers.</summary>
    internal static TransactionOutcome ReadOutcome(ReadOnlyMemory<byte> encoded, int depth = Depth)
    {
        if (depth == 0) throw new FormatException($"Transactions can be nested at most {Depth} levels deep.");
        bool succeeded = false, omitted = false, changed = false;
        var outcomes = new List<OperationOutcome>();
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: succeeded = reader.Bool(); break;
                case 2: ClientLimits.Add(outcomes, ReadOperationOutcome(reader.Bytes(), depth), Elements); break;
                case 3: omitted = reader.Bool(); break;
                case 4: changed = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        return new TransactionOutcome(succeeded, outcomes, omitted, changed);
    }

    private static OperationOutcome ReadOperationOutcome(ReadOnlyMemory<byte> encoded, int depth)
    {
        List<KeyValue>? items = null;
        long count = 0;
        var more = false;
        TransactionOutcome? nested = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: (items ??= []).Add(RangesCodec.ReadKeyValue(reader.Bytes())); break;
                case 2: count = reader.Int(); break;
                case 3: more = reader.Bool(); break;
                case 4: nested = ReadOutcome(reader.Bytes(), depth - 1); break;
                default: reader.Skip(); break;
            }
        }

        return new OperationOutcome(items is null ? [] : items, count, more, nested);
    }
}
