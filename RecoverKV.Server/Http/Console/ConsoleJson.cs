using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>The JSON of the console's API. A <see cref="long"/> is written as a string, because a JavaScript number
/// has only 53 bits.</summary>
internal static class ConsoleJson
{
    public static ConsoleJsonContext Types { get; } = new(new JsonSerializerOptions(JsonSerializerDefaults.Web)
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters =
        {
            new Int64AsString(), new Base64Bytes(), Names<NodeStanding>(), Names<PermissionType>(), Names<SpaceState>(),
            Names<Tone>(), Names<ChangeAuthor>(), Names<ChangeCause>(), Names<DiffKind>(), Names<RevertAction>(),
        },
    });

    /// <summary>Reads the body of a request.</summary>
    /// <exception cref="JsonException">It is not a <typeparamref name="T"/>.</exception>
    public static async Task<T> ReadAsync<T>(HttpContext http, CancellationToken cancellation)
    {
        // Here and below, the serializer's own buffers would stay in .NET's shared pool, outside the memory account.
        using var body = new MemoryStream();
        await http.Request.BodyReader.CopyToAsync(body, cancellation);
        var json = body.GetBuffer().AsSpan(0, (int)body.Length);
        if (json.StartsWith(Encoding.UTF8.Preamble)) json = json[Encoding.UTF8.Preamble.Length..];
        return (T?)JsonSerializer.Deserialize(json, typeof(T), Types)
            ?? throw new JsonException("expected an object, got null");
    }

    /// <summary>Sends a value as one line. A stream sends several.</summary>
    public static async Task WriteLineAsync<T>(HttpContext http, T value, CancellationToken cancellation)
    {
        if (!http.Response.HasStarted) http.Response.ContentType ??= "application/json";
        var line = new ArrayBufferWriter<byte>();
        await using (var json = new Utf8JsonWriter(line)) JsonSerializer.Serialize(json, value, typeof(T), Types);
        line.Write("\n"u8);
        for (var rest = line.WrittenMemory; !rest.IsEmpty; rest = rest[Math.Min(rest.Length, Pieces.Size)..])
            await http.Response.Body.WriteAsync(rest[..Math.Min(rest.Length, Pieces.Size)], cancellation);
    }

    /// <summary>Sends an error as the response, or as the last line of a stream. It is a refusal if the caller
    /// lacks a login or a permission.</summary>
    public static Task WriteErrorAsync(HttpContext http, int status, string message, bool isRefused = false)
    {
        if (!http.Response.HasStarted) http.Response.StatusCode = status;
        return WriteLineAsync(http, new Failure(Printable.Line(message), isRefused, status), http.RequestAborted);
    }

    private static JsonStringEnumConverter<T> Names<T>()
        where T : struct, Enum => new(JsonNamingPolicy.CamelCase);

    public sealed record Failure(string Error, bool IsRefused, int Status);

    private sealed class Base64Bytes : JsonConverter<byte[]>
    {
        public override byte[] Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var text = new byte[reader.ValueSpan.Length];
            var status = Base64.DecodeFromUtf8InPlace(text.AsSpan(0, reader.CopyString(text)), out var length);
            return status == OperationStatus.Done ? text[..length] : throw new JsonException();
        }

        public override void Write(Utf8JsonWriter writer, byte[] value, JsonSerializerOptions options) =>
            writer.WriteBase64StringValue(value);
    }

    private sealed class Int64AsString : JsonConverter<long>
    {
        public override long Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.Number ? reader.GetInt64()
            : long.TryParse(reader.GetString(), CultureInfo.InvariantCulture, out var number) ? number
            : throw new JsonException();

        public override void Write(Utf8JsonWriter writer, long value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString(CultureInfo.InvariantCulture));
    }
}
