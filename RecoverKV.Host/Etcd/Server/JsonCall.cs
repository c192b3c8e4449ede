using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace RecoverKV.Host.Etcd;

/// <summary>One call of the JSON gateway. Messages have Protobuf's JSON mapping with the field names of the schema. A
/// stream is a sequence of JSON values, and each of its responses is wrapped in <c>result</c>.</summary>
/// <param name="http">The HTTP exchange.</param>
/// <param name="maxBytes">The largest request.</param>
internal sealed class JsonCall(HttpContext http, int maxBytes)
{
    private static readonly JsonParser Parser = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));
    private static readonly JsonFormatter Formatter =
        new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    /// <summary>The HTTP exchange.</summary>
    public HttpContext Http { get; } = http;

    /// <summary>The request of a unary call. An empty body is an empty message.</summary>
    public async Task<T> ReadOneAsync<T>() where T : IMessage<T>, new()
    {
        await foreach (var request in ReadAllAsync<T>(Http.RequestAborted)) return request;
        return new T();
    }

    /// <summary>The requests in the body, as they arrive.</summary>
    public async IAsyncEnumerable<T> ReadAllAsync<T>([EnumeratorCancellation] CancellationToken cancellation)
        where T : IMessage<T>, new()
    {
        var body = Http.Request.BodyReader;
        while (true)
        {
            var read = await body.ReadAsync(cancellation);
            var rest = read.Buffer;
            var texts = new List<string>();
            try
            {
                while (TakeValue(ref rest, read.IsCompleted) is { } text) texts.Add(text);
                if (rest.Length > maxBytes) throw EtcdErrors.TooLarge;
            }
            finally
            {
                body.AdvanceTo(rest.Start, rest.End);
            }

            foreach (var text in texts) yield return Parse<T>(text);
            if (read.IsCompleted) yield break;
        }
    }

    /// <summary>Writes the response of a unary call.</summary>
    public Task WriteAsync(IMessage response) => WriteAsync(Formatter.Format(response));

    /// <summary>Writes a response of a stream.</summary>
    public Task WriteResultAsync(IMessage response) => WriteAsync($"{{\"result\":{Formatter.Format(response)}}}\n");

    /// <summary>Writes an error, with the fields of all versions of etcd.</summary>
    public Task FailAsync(Status status)
    {
        var error = new JsonObject
        {
            ["error"] = status.Detail,
            ["code"] = (int)status.StatusCode,
            ["message"] = status.Detail,
        };
        if (Http.Response.HasStarted) return WriteAsync($"{{\"error\":{error.ToJsonString()}}}\n");
        Http.Response.StatusCode = status.StatusCode switch
        {
            StatusCode.InvalidArgument or StatusCode.OutOfRange or StatusCode.FailedPrecondition => 400,
            StatusCode.PermissionDenied => 403,
            StatusCode.NotFound => 404,
            StatusCode.ResourceExhausted => 429,
            StatusCode.Unimplemented => 501,
            StatusCode.Unavailable => 503,
            _ => 500,
        };
        return WriteAsync(error.ToJsonString());
    }

    /// <summary>Writes JSON text, and sends it at once.</summary>
    public Task WriteAsync(string json)
    {
        if (!Http.Response.HasStarted) Http.Response.ContentType = "application/json";
        return Http.Response.WriteAsync(json, Http.RequestAborted);
    }

    private static RpcException Malformed(Exception cause) =>
        EtcdErrors.Other(StatusCode.InvalidArgument, $"the request is malformed: {cause.Message}");

    // Removes the first complete JSON value from the buffer; null if it has none.
    private static string? TakeValue(ref ReadOnlySequence<byte> buffer, bool isFinal)
    {
        try
        {
            var options = new JsonReaderOptions { AllowMultipleValues = true };
            var reader = new Utf8JsonReader(buffer, isFinal, new JsonReaderState(options));
            if (!reader.Read() || !reader.TrySkip()) return null;
            var text = Encoding.UTF8.GetString(buffer.Slice(0, reader.BytesConsumed));
            buffer = buffer.Slice(reader.BytesConsumed);
            return text;
        }
        catch (JsonException e)
        {
            throw Malformed(e);
        }
    }

    private static T Parse<T>(string text) where T : IMessage<T>, new()
    {
        try
        {
            return Parser.Parse<T>(text);
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidJsonException)
        {
            throw Malformed(e);
        }
    }
}
