using System.Buffers;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>One call of the JSON gateway. Messages have Protobuf's JSON mapping with the field names of the schema. A
/// stream is a sequence of JSON values, and each of its responses is wrapped in <c>result</c>.</summary>
/// <param name="http">The HTTP exchange.</param>
/// <param name="budget">The limits of all calls together.</param>
/// <param name="maxBytes">The largest request.</param>
internal sealed class JsonCall(HttpContext http, CallBudget budget, int maxBytes)
    : RpcCall(http, budget, EtcdErrors.NoMemory)
{
    // While a request is parsed it also exists in UTF-16, several times.
    private const int MemoryPerByte = 10;

    private static readonly JsonParser Parser = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));

    /// <summary>Sends JSON text at once.</summary>
    public static Task WriteAsync(HttpContext http, string json)
    {
        if (!http.Response.HasStarted) http.Response.ContentType = "application/json";
        return http.Response.WriteAsync(json, http.RequestAborted);
    }

    /// <summary>An empty body is an empty message.</summary>
    public override T Missing<T>() => new();

    /// <inheritdoc/>
    public override Task RespondAsync(IMessage response) => WriteAsync(response, "", "");

    /// <inheritdoc/>
    public override Task SendAsync(IMessage response) => WriteAsync(response, "{\"result\":", "}\n");

    /// <summary>Writes an error, with the fields of all versions of etcd.</summary>
    public override Task EndAsync(Status status)
    {
        if (status.StatusCode == StatusCode.OK) return Task.CompletedTask;
        var (code, message) = ((int)status.StatusCode, GatewayJson.Quote(status.Detail));
        var httpCode = status.StatusCode switch
        {
            StatusCode.InvalidArgument or StatusCode.OutOfRange or StatusCode.FailedPrecondition => 400,
            StatusCode.Unauthenticated => 401,
            StatusCode.PermissionDenied => 403,
            StatusCode.NotFound => 404,
            StatusCode.ResourceExhausted => 429,
            StatusCode.Unimplemented => 501,
            StatusCode.Unavailable => 503,
            _ => 500,
        };
        if (Http.Response.HasStarted)
        {
            // The first four fields are those of etcd 3.5.
            return WriteAsync(
                Http,
                $"{{\"error\":{{\"grpc_code\":{code},\"http_code\":{httpCode},\"message\":{message},\"http_status\":"
                + $"\"{ReasonPhrases.GetReasonPhrase(httpCode)}\",\"code\":{code},\"error\":{message}}}}}\n");
        }

        Http.Response.StatusCode = httpCode;
        return WriteAsync(Http, $"{{\"error\":{message},\"code\":{code},\"message\":{message}}}");
    }

    /// <inheritdoc/>
    protected override T? Take<T>(ref ReadOnlySequence<byte> buffer, bool isFinal) where T : class
    {
        try
        {
            var options = new JsonReaderOptions { AllowMultipleValues = true };
            var reader = new Utf8JsonReader(buffer, isFinal, new JsonReaderState(options));
            var isComplete = reader.Read() && reader.TrySkip();
            if ((isComplete ? reader.BytesConsumed : buffer.Length) > maxBytes) throw EtcdErrors.TooLarge;
            if (!isComplete) return null;
            var text = WithLongIntegersQuoted(buffer.Slice(0, reader.BytesConsumed));
            buffer = buffer.Slice(reader.BytesConsumed);
            return Parser.Parse<T>(text);
        }
        catch (Exception e) when (e is JsonException or InvalidProtocolBufferException or InvalidJsonException)
        {
            throw EtcdErrors.Other(StatusCode.InvalidArgument, $"the request is malformed: {e.Message}");
        }
    }

    /// <inheritdoc/>
    protected override long MemoryFor(ReadOnlySequence<byte> buffer) => MemoryPerByte
        * Math.Min(maxBytes, Http.Request.ContentLength ?? (buffer.Length > CallBudget.Small ? maxBytes : 0));

    // Protobuf's parser reads an unquoted number as a double, which would round a lease id.
    private static string WithLongIntegersQuoted(ReadOnlySequence<byte> json)
    {
        const int exactDigits = 15;
        var text = new StringBuilder();
        var reader = new Utf8JsonReader(json);
        long copied = 0;
        for (var tokens = 0; reader.Read(); tokens++)
        {
            // A field has a name and a value.
            if (tokens > 2 * FieldCount.Max) throw FieldCount.TooMany;
            var (start, length) = (reader.TokenStartIndex, reader.BytesConsumed - reader.TokenStartIndex);
            if (reader.TokenType != JsonTokenType.Number || length <= exactDigits) continue;
            text.Append(Encoding.UTF8.GetString(json.Slice(copied, start - copied)))
                .Append('"').Append(Encoding.UTF8.GetString(json.Slice(start, length))).Append('"');
            copied = reader.BytesConsumed;
        }

        return text.Append(Encoding.UTF8.GetString(json.Slice(copied))).ToString();
    }

    private Task WriteAsync(IMessage response, string before, string after)
    {
        if (!Http.Response.HasStarted) Http.Response.ContentType = "application/json";
        var (size, pieces) = (Pieces.SizeOf(response), GatewayJson.Of(response, before, after));
        if (size > CallBudget.Small) return SendLargeAsync(response, size, Pieces.Utf8(pieces));
        Encoding.UTF8.GetBytes(string.Concat(pieces), Http.Response.BodyWriter);
        return FlushAsync(TimeSpan.MaxValue);
    }
}
