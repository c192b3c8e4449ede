using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Finds nulls in the non-nullable fields of a decoded message. Hyperion sets fields without calling a constructor, so
/// malformed input can leave any reference null. Thread-safe.
/// </summary>
internal sealed class ControlNulls
{
    private readonly FrozenDictionary<Type, FieldInfo[]> _fields;

    /// <param name="types">The types whose fields are checked: all allowed types except strings and numbers.</param>
    public ControlNulls(IReadOnlyCollection<Type> types)
    {
        var nullability = new NullabilityInfoContext();
        _fields = types.Where(t => !t.IsArray).ToFrozenDictionary(type => type, type => FieldsOf(type)
            .Where(f => MayHoldNull(f.FieldType))
            .Where(f => f.FieldType.IsValueType || nullability.Create(f).ReadState == NullabilityState.NotNull)
            .ToArray());
    }

    /// <summary>Whether the object is null, or contains a forbidden null at any depth.</summary>
    public bool IsIn(object? o) => o switch
    {
        null => true,
        Array array when MayHoldNull(array.GetType().GetElementType()!) => array.Cast<object?>().Any(IsIn),
        _ => _fields.TryGetValue(o.GetType(), out var fields) && fields.Any(f => IsIn(f.GetValue(o))),
    };

    /// <summary>Whether the type is a reference type, or a struct that contains a reference.</summary>
    private static bool MayHoldNull(Type type) =>
        !type.IsValueType || !type.IsPrimitive && FieldsOf(type).Any(f => MayHoldNull(f.FieldType));

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "ControlCodec keeps the members of its types.")]
    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null
        ? []
        : type
            .GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Concat(FieldsOf(type.BaseType));
}
