using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>Reads and writes values as JSON.</summary>
/// <remarks>
/// Without options, the methods use <see cref="JsonSerializerOptions.Web"/>. The overloads that take a
/// <see cref="JsonTypeInfo{T}"/> need no reflection. A stored value that is not valid JSON for the type causes a
/// <see cref="JsonException"/>.
/// </remarks>
public static class RecoverKvJsonExtensions
{
    internal const string Reflection = "Serialization may need reflection. Use the overload that takes a JsonTypeInfo.";

    /// <summary>Reads a key and deserializes its value. An absent key gives the default of the type.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<T?> GetJsonAsync<T>(
        this IRecoverKvClient client, Key key, CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, TypeInfo<T>(null), cancellationToken);

    /// <summary>Reads a key and deserializes its value. An absent key gives the default of the type.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<T?> GetJsonAsync<T>(
        this IRecoverKvClient client, Key key, JsonSerializerOptions? jsonOptions,
        CancellationToken cancellationToken = default) =>
        client.GetJsonAsync(key, TypeInfo<T>(jsonOptions), cancellationToken);

    /// <summary>Reads a key and deserializes its value. An absent key gives the default of the type.</summary>
    public static async Task<T?> GetJsonAsync<T>(
        this IRecoverKvClient client, Key key, JsonTypeInfo<T> typeInfo,
        CancellationToken cancellationToken = default) =>
        (await client.GetAsync(key, ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false))
        .Json(typeInfo);

    /// <summary>Stores a value as JSON and returns the previous version.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<WriteResult> PutJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeInfo<T>(null), cancellationToken);

    /// <summary>Stores a value as JSON and returns the previous version.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<WriteResult> PutJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, JsonSerializerOptions? jsonOptions,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeInfo<T>(jsonOptions), cancellationToken);

    /// <summary>Stores a value as JSON and returns the previous version.</summary>
    public static Task<WriteResult> PutJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, JsonTypeInfo<T> typeInfo,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(key, JsonSerializer.SerializeToUtf8Bytes(value, typeInfo), cancellationToken);

    /// <summary>Stores a value as JSON with options, such as a lease or a time to live.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<WriteResult> PutJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeInfo<T>(null), options, cancellationToken);

    /// <summary>Stores a value as JSON with options, such as a lease or a time to live.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<WriteResult> PutJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, JsonSerializerOptions? jsonOptions, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutJsonAsync(key, value, TypeInfo<T>(jsonOptions), options, cancellationToken);

    /// <summary>Stores a value as JSON with options, such as a lease or a time to live.</summary>
    public static Task<WriteResult> PutJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, JsonTypeInfo<T> typeInfo, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(key, JsonSerializer.SerializeToUtf8Bytes(value, typeInfo), options, cancellationToken);

    /// <summary>Stores a value as JSON if the key still has the expected uid, where 0 means absent.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<WriteResult> CompareAndSetJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, long expectedUid,
        CancellationToken cancellationToken = default) =>
        client.CompareAndSetJsonAsync(key, value, expectedUid, TypeInfo<T>(null), cancellationToken);

    /// <summary>Stores a value as JSON if the key still has the expected uid, where 0 means absent.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static Task<WriteResult> CompareAndSetJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, long expectedUid, JsonSerializerOptions? jsonOptions,
        CancellationToken cancellationToken = default) =>
        client.CompareAndSetJsonAsync(key, value, expectedUid, TypeInfo<T>(jsonOptions), cancellationToken);

    /// <summary>Stores a value as JSON if the key still has the expected uid, where 0 means absent.</summary>
    public static Task<WriteResult> CompareAndSetJsonAsync<T>(
        this IRecoverKvClient client, Key key, T value, long expectedUid, JsonTypeInfo<T> typeInfo,
        CancellationToken cancellationToken = default) =>
        client.CompareAndSetAsync(
            key, JsonSerializer.SerializeToUtf8Bytes(value, typeInfo), expectedUid, cancellationToken);

    /// <summary>Deserializes the value. An absent key gives the default of the type.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static T? Json<T>(this GetResult result, JsonSerializerOptions? jsonOptions = null) =>
        result.Json(TypeInfo<T>(jsonOptions));

    /// <summary>Deserializes the value. An absent key gives the default of the type.</summary>
    public static T? Json<T>(this GetResult result, JsonTypeInfo<T> typeInfo) =>
        result.Exists ? JsonSerializer.Deserialize(result.Value.Span, typeInfo) : default;

    /// <summary>Deserializes the value.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static T? Json<T>(this ScanItem item, JsonSerializerOptions? jsonOptions = null) =>
        item.Json(TypeInfo<T>(jsonOptions));

    /// <summary>Deserializes the value.</summary>
    public static T? Json<T>(this ScanItem item, JsonTypeInfo<T> typeInfo) =>
        JsonSerializer.Deserialize(item.Value.Span, typeInfo);

    /// <summary>Deserializes the value.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static T? Json<T>(this KeyValue item, JsonSerializerOptions? jsonOptions = null) =>
        item.Json(TypeInfo<T>(jsonOptions));

    /// <summary>Deserializes the value.</summary>
    public static T? Json<T>(this KeyValue item, JsonTypeInfo<T> typeInfo) =>
        JsonSerializer.Deserialize(item.Value.Span, typeInfo);

    /// <summary>Deserializes the new value. An event that is not a put gives the default of the type.</summary>
    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    public static T? Json<T>(this WatchEvent change, JsonSerializerOptions? jsonOptions = null) =>
        change.Json(TypeInfo<T>(jsonOptions));

    /// <summary>Deserializes the new value. An event that is not a put gives the default of the type.</summary>
    public static T? Json<T>(this WatchEvent change, JsonTypeInfo<T> typeInfo) =>
        change.Kind == WatchEventKind.Put ? JsonSerializer.Deserialize(change.Value.Span, typeInfo) : default;

    [RequiresUnreferencedCode(Reflection)]
    [RequiresDynamicCode(Reflection)]
    internal static JsonTypeInfo<T> TypeInfo<T>(JsonSerializerOptions? options)
    {
        options ??= JsonSerializerOptions.Web;
        // JsonSerializer does the same on its first use of the options.
        options.MakeReadOnly(populateMissingResolver: true);
        return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
    }
}
