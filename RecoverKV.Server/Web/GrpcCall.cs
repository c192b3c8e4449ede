using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Compression;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Actors.Monitoring;

namespace RecoverKV.Server.Web;

/// <summary>A gRPC call. Each message follows a flag byte and its length, and the status is in the trailers. This is
/// not left to ASP.NET's gRPC library, which can neither account for the memory of a message nor time out a client that
/// does not read it.</summary>
/// <param name="http">The HTTP exchange.</param>
/// <param name="budget">The limits of all calls together.</param>
/// <param name="maxBytes">The largest request.</param>
/// <param name="noMemory">The front's error for a message that the budget has no memory for.</param>
internal sealed class GrpcCall(
    HttpContext http, CallBudget budget, int maxBytes, Func<IMessage?, RpcException> noMemory)
    : RpcCall(http, budget, noMemory)
{
    /// <summary>The content type of a gRPC call.</summary>
    public const string ContentType = "application/grpc";

    private const int PrefixBytes = 5;

    // Kestrel's buffer, the parsed message, the encoded write, and what is sent to the sequencer.
    private const int CopiesOfRequest = 4;

    private const long MaxGzipRatio = 1032;

    private bool _hasResponded;
    private int _buffered;

    /// <summary>Counts the bytes of the messages.</summary>
    public ByteCounts? Traffic { get; init; }

    /// <summary>The time that the client has given the call; null if it is unlimited, or longer than a day.</summary>
    public TimeSpan? Timeout
    {
        get
        {
            if (Http.Request.Headers.GrpcTimeout.ToString() is not [.. var digits, var unit]
                || !int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var count)) return null;
            var seconds = count * unit switch
            {
                'H' => 3600,
                'M' => 60,
                'S' => 1,
                'm' => 1e-3,
                'u' => 1e-6,
                'n' => 1e-9,
                _ => double.NaN,
            };
            return seconds <= TimeSpan.SecondsPerDay ? TimeSpan.FromSeconds(seconds) : null;
        }
    }

    /// <inheritdoc/>
    public override T Missing<T>() => throw Error(StatusCode.Internal, "the call has no request");

    /// <inheritdoc/>
    public override Task RespondAsync(IMessage response) => WriteAsync(response, flush: false);

    /// <summary>Sends the headers, which some clients wait for before they send a request.</summary>
    public override async Task BeginStreamAsync()
    {
        await base.BeginStreamAsync();
        Begin();
        await Http.Response.BodyWriter.FlushAsync(Http.RequestAborted);
    }

    /// <inheritdoc/>
    public override Task SendAsync(IMessage response) => WriteAsync(response, flush: true);

    /// <inheritdoc/>
    public override Task BufferAsync(IMessage response) => WriteAsync(response, flush: _buffered >= Pieces.Size);

    /// <inheritdoc/>
    public override Task SendBufferedAsync()
    {
        if (_buffered == 0) return Task.CompletedTask;
        _buffered = 0;
        return FlushAsync(TimeSpan.MaxValue);
    }

    /// <inheritdoc/>
    public override Task EndAsync(Status status)
    {
        // A call without a response has its status in the headers.
        var fields = _hasResponded
            ? Http.Features.Get<IHttpResponseTrailersFeature>()!.Trailers
            : Http.Response.Headers;
        Begin();
        fields.GrpcStatus = ((int)status.StatusCode).ToString(CultureInfo.InvariantCulture);
        if (status.Detail.Length > 0) fields.GrpcMessage = PercentEncoded(status.Detail);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override T? Take<T>(ref ReadOnlySequence<byte> buffer, bool isFinal) where T : class
    {
        var reader = new SequenceReader<byte>(buffer);
        if (reader.TryRead(out var flags) && reader.TryReadBigEndian(out int length))
        {
            if (flags != 0 && (flags != 1 || Http.Request.Headers.GrpcEncoding != "gzip"))
                throw Error(StatusCode.Unimplemented, "requests may be compressed only with gzip");
            CheckSize(length);
            if (reader.Remaining >= length)
            {
                Traffic?.AddReceived(length);
                var message = buffer.Slice(PrefixBytes, length);
                var request = Parse<T>(flags == 0 ? message : new(Decompress(message.ToArray())));
                buffer = buffer.Slice(PrefixBytes + length);
                return request;
            }
        }

        if (isFinal && !buffer.IsEmpty) throw Error(StatusCode.Internal, "the request is cut off");
        return null;
    }

    /// <inheritdoc/>
    protected override long MemoryFor(ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        return reader.TryRead(out var flags) && reader.TryReadBigEndian(out int length) && (uint)length <= maxBytes
            ? CopiesOfRequest * (flags == 0 ? length : Math.Min(maxBytes, MaxGzipRatio * length))
            : 0;
    }

    private static T Parse<T>(ReadOnlySequence<byte> bytes) where T : IMessage<T>, new()
    {
        try
        {
            var request = new T();
            if (bytes.Length > FieldCount.UncheckedBytes && FieldCount.IsTooHigh(bytes, request.Descriptor))
                throw FieldCount.TooMany;
            request.MergeFrom(bytes);
            return request;
        }
        catch (InvalidProtocolBufferException e)
        {
            throw Error(StatusCode.Internal, $"the request is malformed: {e.Message}");
        }
    }

    private static void Encode(IMessage response, Span<byte> frame)
    {
        frame[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(frame[1..], frame.Length - PrefixBytes);
        var list = (response as IListMessage)?.List;
        var at = frame.Length - (list?.Size ?? 0);
        response.WriteTo(frame[PrefixBytes..at]);
        if (list is null) return;
        foreach (var piece in PieceWriter.Of(list))
        {
            piece.Span.CopyTo(frame[at..]);
            at += piece.Length;
        }
    }

    private static string PercentEncoded(string text) => string.Concat(Encoding.UTF8.GetBytes(text)
        .Select(b => b is >= 0x20 and < 0x7f and not (byte)'%' ? $"{(char)b}" : $"%{b:X2}"));

    private void CheckSize(int length)
    {
        if ((uint)length <= maxBytes) return;
        throw Error(
            StatusCode.ResourceExhausted, $"grpc: received message larger than max ({(uint)length} vs. {maxBytes})");
    }

    // gzip ends with the length of its contents, so no more than that is ever expanded.
    private byte[] Decompress(byte[] packed)
    {
        try
        {
            if (packed.Length < sizeof(int)) throw new EndOfStreamException();
            var length = BinaryPrimitives.ReadInt32LittleEndian(packed.AsSpan(^sizeof(int)));
            CheckSize(length);
            if (length > MaxGzipRatio * packed.Length) throw new EndOfStreamException();
            ShrinkRequestTo((long)CopiesOfRequest * length);
            var message = new byte[length];
            using var gzip = new GZipStream(new MemoryStream(packed), CompressionMode.Decompress);
            gzip.ReadExactly(message);
            return gzip.ReadByte() < 0 ? message : throw new InvalidDataException();
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            throw Error(StatusCode.Internal, "the request is not valid gzip");
        }
    }

    private void Begin()
    {
        if (_hasResponded) return;
        (Http.Response.ContentType, _hasResponded) = (ContentType, true);
        if (Http.Request.Headers.GrpcEncoding.Count > 0) Http.Response.Headers.GrpcAcceptEncoding = "identity,gzip";
    }

    private Task WriteAsync(IMessage response, bool flush)
    {
        Begin();
        var size = PrefixBytes + Pieces.SizeOf(response);
        Traffic?.AddSent(size - PrefixBytes);
        if (size > CallBudget.Small) return SendLargeAsync(response, size, PiecesOf(response, size - PrefixBytes));
        var body = Http.Response.BodyWriter;
        Encode(response, body.GetSpan(size)[..size]);
        body.Advance(size);
        _buffered += size;
        // The end of a unary call sends its headers, response and trailers together.
        return flush ? SendBufferedAsync() : Task.CompletedTask;
    }

    private static IEnumerable<ReadOnlyMemory<byte>> PiecesOf(IMessage response, int size)
    {
        var prefix = new byte[PrefixBytes];
        BinaryPrimitives.WriteInt32BigEndian(prefix.AsSpan(1), size);
        return Pieces.Binary(response).Prepend(prefix);
    }
}
