using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Server.Web;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>The request bodies of etcd's API, as gRPC and as JSON. They arrive in pieces, and have one or more
/// messages.</summary>
internal static class EtcdTargets
{
    private const int MaxBytes = 256 * 1024;

    private static readonly ByteString Key = ByteString.CopyFromUtf8("key");

    private static readonly MemoryBudget Memory =
        NodeSettings.FromText("""recoverkv { node = n, data = unused, members = ["n@127.0.0.1:1"] }""").Memory;

    // Specs run these targets on several threads at once.
    [field: ThreadStatic]
    private static CallBudget Budget => field ??= new(Memory);

    public static IEnumerable<Target> All => [.. Of("transaction", Transaction), .. Of("watch", Watch)];

    private static IEnumerable<Target> Of<T>(string name, Func<Prng, T> valid) where T : class, IMessage<T>, new()
    {
        yield return Make("gRPC frames", Several(request => Frame(request.ToByteArray())), ReadGrpc);
        yield return Make("gRPC message", random => valid(random).ToByteArray(), bytes => ReadGrpc(Frame(bytes)));
        yield return Make("gzip", random => Gzip(valid(random)), bytes => ReadGrpc([1, .. Frame(bytes)[1..]]));
        var json = Make("JSON", Several(request => Encoding.UTF8.GetBytes($"{request}\n")), ReadJson);
        yield return json with { Words = SpaceTargets.JsonWords };

        // Each message of a stream has a parser of its own, and may be as short as "{}".
        Target Make(string format, Func<Prng, byte[]> body, Action<byte[]> read) =>
            new($"etcd {format}, {name}", body, read, e => e is RpcException) { Fixed = 512 * 1024, PerByte = 512 };

        Func<Prng, byte[]> Several(Func<T, byte[]> encode) =>
            random => [.. Enumerable.Range(0, random.Between(1, 2)).SelectMany(_ => encode(valid(random)))];

        static void ReadGrpc(byte[] body) =>
            Read<T>(body, http => new GrpcCall(http, Budget, MaxBytes, EtcdErrors.NoMemory));

        static void ReadJson(byte[] body) => Read<T>(body, http => new JsonCall(http, Budget, MaxBytes));
    }

    private static void Read<T>(byte[] body, Func<HttpContext, RpcCall> begin) where T : class, IMessage<T>, new()
    {
        using var stream = new PiecewiseStream(body);
        var http = new DefaultHttpContext { Request = { Body = stream, Headers = { GrpcEncoding = "gzip" } } };
        var rpc = begin(http);
        var status = rpc.RunAsync(async call =>
        {
            await foreach (var request in call.ReadAllAsync<T>(default)) request.CalculateSize();
        }).GetAwaiter().GetResult();
        http.Request.BodyReader.Complete();
        Budget.EndCall(rpc.Share!);
        if (Budget.Requests.Taken != 0) throw new InvalidDataException("The call has kept its reserved memory.");
        if (status.StatusCode != StatusCode.OK) throw new RpcException(status);
    }

    private static byte[] Gzip(IMessage message)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest)) message.WriteTo(gzip);
        return packed.ToArray();
    }

    private static byte[] Frame(byte[] message)
    {
        byte[] frame = [0, 0, 0, 0, 0, .. message];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
        return frame;
    }

    private static TxnRequest Transaction(Prng random) => new()
    {
        Compare = { new Compare { Key = Key, Result = (Compare.Types.CompareResult)random.Below(5), Version = 1 } },
        Success =
        {
            random.Below(4) switch
            {
                0 => new RequestOp { RequestPut = new() { Key = Key, Value = Key, Lease = (long)random.Next() } },
                1 => new RequestOp { RequestRange = new() { Key = Key, Limit = 9, KeysOnly = true } },
                2 => new RequestOp { RequestDeleteRange = new() { Key = Key, RangeEnd = Key } },
                _ => new RequestOp { RequestTxn = Transaction(random) },
            },
        },
    };

    private static WatchRequest Watch(Prng random) => random.OneOf<WatchRequest>(
        new() { CreateRequest = new() { Key = Key, StartRevision = 9, Filters = { 0 } } },
        new() { CancelRequest = new() { WatchId = (long)random.Next() } },
        new() { ProgressRequest = new() });

    private sealed class PiecewiseStream(byte[] bytes) : MemoryStream(bytes)
    {
        // The pieces grow, so that prefixes are split and long inputs stay fast.
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(Read(buffer.Span[..(int)Math.Min(buffer.Length, 1 + Length % 7 + Position / 2)]));
    }
}
