using System.Reflection;
using System.Runtime.CompilerServices;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Fuzz;

/// <summary>Makes objects of any type of the contracts, by their constructors: a new message is fuzzed without a word
/// here. Not thread-safe.</summary>
internal sealed class Arbitrary(Prng random)
{
    [ThreadStatic]
    private static NullabilityInfoContext? _context;

    // Some types are nested without end.
    private const int Deepest = 8;

    private readonly NullabilityInfoContext _nullability = _context ??= new();
    private int _depth;

    public object Of(Type type) => Of(type, null)!;

    /// <summary>Gives random values to the public properties that can be set.</summary>
    public void SetProperties(object made)
    {
        foreach (var property in made.GetType().GetProperties().Where(p => p.SetMethod is { IsPublic: true }))
            property.SetValue(made, Of(property.PropertyType, _nullability.Create(property)));
    }

    private object? Of(Type type, NullabilityInfo? info)
    {
        if (info?.ReadState == NullabilityState.Nullable && (_depth >= Deepest || random.Chance(0.3))) return null;
        if (Nullable.GetUnderlyingType(type) is { } inner) type = inner;
        if (type.IsEnum) return random.Pick(Enum.GetValues(type).Cast<object>().ToList());
        if (type.IsArray) return Many(type.GetElementType()!, info?.ElementType);
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(IReadOnlyList<>))
            return Many(type.GenericTypeArguments[0], info?.GenericTypeArguments[0]);
        if (type == typeof(long)) return Number();
        if (type == typeof(int)) return (int)Number();
        if (type == typeof(bool)) return random.Chance(0.5);
        if (type == typeof(string)) return random.OneOf("", "node1", "four", "10.0.0.1", "Ä✓", new string('x', 300));
        if (type == typeof(Guid)) return random.Chance(0.2) ? Guid.Empty : random.Guid();
        if (type == typeof(DateTimeOffset)) return DateTimeOffset.FromUnixTimeSeconds(random.Below(int.MaxValue));
        if (type == typeof(TimeSpan)) return TimeSpan.FromTicks(Number());
        if (type == typeof(ReadOnlyMemory<byte>)) return new ReadOnlyMemory<byte>(Bytes());
        if (type == typeof(Key)) return new Key(Bytes());
        if (type == typeof(KeyRange))
            return KeyRange.OfBounds(Bytes(), random.Chance(0.5) ? new ReadOnlyMemory<byte>(Bytes()) : null);
        if (type == typeof(WriteRequest)) return Request();
        if (type == typeof(StoredValue)) return new StoredValue(Bytes(), Number());
        if (type == typeof(ulong)) return (ulong)Number();
        if (type == typeof(StatePart)) return Part();
        if (type == typeof(Forward)) return new Forward(new Epoch(Number()), ForwardedRequest());
        if (type == typeof(Forwarded)) return ForPrincipal(random.OneOf(typeof(WriteReplies), typeof(LeaseReply)));
        if (type.IsAbstract) return Of(random.Pick(Kinds(type)));
        return Made(type) switch
        {
            // No version has uid 0: it stands for none.
            Version { Uid: 0 } none => none with { Uid = 1 },
            LeaseRecord { CountedFrom: < 0 } lease => lease with { CountedFrom = 0 },
            Principal { Name.Length: > Principal.MaxNameBytes } user => user with { Name = Principal.Root },
            var made => made,
        };
    }

    // What can be made of a closed set.
    private static List<Type> Kinds(Type type) =>
        [.. type.Assembly.GetTypes().Where(t => t.IsSubclassOf(type) && !t.IsAbstract).OrderBy(t => t.Name)];

    private IClientMessage ForwardedRequest() => random.Chance(0.5)
        ? new ForwardedWrites([ForPrincipal(typeof(WriteBatch))])
        : ForPrincipal(typeof(LeaseRequest));

    private Forwarded ForPrincipal(Type message) => new((Principal)Of(typeof(Principal)), (IClientMessage)Of(message));

    private WriteRequest Request()
    {
        if (random.Chance(0.3))
            return WriteRequestCodec.Create(Number(), Number(), Number(), [], command: (Command)Of(typeof(Command)));
        var operations = (WriteOperation[])Many(typeof(WriteOperation), null);
        // The other kinds are of commands.
        for (var i = 0; i < operations.Length; i++)
            if (operations[i].Kind >= OperationKind.Transaction) operations[i] = operations[i] with { Kind = 0 };
        return WriteRequestCodec.Create(Number(), Number(), Number(), operations);
    }

    // What goes to a peer has nothing that is gone.
    private StatePart Part()
    {
        var part = new StatePart
        {
            Leases = [.. (LeaseRecord[])Many(typeof(LeaseRecord), null)],
            History = [.. (HistoryRow[])Many(typeof(HistoryRow), null)],
            Access = [.. (AccessRecord[])Many(typeof(AccessRecord), null)],
        };
        part.Keys.AddRange((KeyRecord[])Many(typeof(KeyRecord), null));
        part.Sessions.AddRange((SessionRecord[])Many(typeof(SessionRecord), null));
        return part;
    }

    private object Made(Type type)
    {
        var constructor = type.GetConstructors().MaxBy(c => c.GetParameters().Length);
        _depth++;
        var made = constructor is null
            ? RuntimeHelpers.GetUninitializedObject(type)
            : constructor.Invoke(
                [.. constructor.GetParameters().Select(p => Of(p.ParameterType, _nullability.Create(p)))]);
        _depth--;
        if (constructor?.GetParameters().Length > 0) return made;
        foreach (var property in type.GetProperties().Where(p => p.CanWrite))
            property.SetValue(made, Of(property.PropertyType, _nullability.Create(property)));
        return made;
    }

    private Array Many(Type element, NullabilityInfo? info)
    {
        var array = Array.CreateInstance(element, _depth >= Deepest ? 0 : random.OneOf(0, 1, 1, 2, 4));
        for (var i = 0; i < array.Length; i++) array.SetValue(Of(element, info), i);
        return array;
    }

    private long Number() =>
        random.OneOf(0, 1, random.Below(300), random.Below(int.MaxValue), (long)random.Next(), long.MaxValue);

    private byte[] Bytes()
    {
        var bytes = new byte[random.OneOf(0, 1, 10, random.Below(300))];
        for (var i = 0; i < bytes.Length; i++) bytes[i] = (byte)random.Next();
        return bytes;
    }
}
