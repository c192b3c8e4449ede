using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace RecoverKV.Host.Etcd;

/// <summary>A method of etcd's API. One implementation serves both gRPC and the JSON gateway.</summary>
/// <param name="paths">Its paths in the JSON gateway, after <c>/v3/</c>.</param>
internal abstract class EtcdMethod(string[] paths)
{
    /// <summary>Its paths in the JSON gateway, after <c>/v3/</c>.</summary>
    public string[] Paths { get; } = paths;

    /// <summary>Registers it with gRPC.</summary>
    public abstract void Bind(ServiceMethodProviderContext<EtcdMethods> grpc, Admission admission);

    /// <summary>Serves a call of the JSON gateway.</summary>
    public abstract Task ServeAsync(JsonCall call, Admission admission);
}

/// <summary>A method with its message types.</summary>
internal sealed class EtcdMethod<TRequest, TResponse> : EtcdMethod
    where TRequest : class, IMessage<TRequest>, new()
    where TResponse : class, IMessage<TResponse>, new()
{
    private static readonly MessageParser<TRequest> Parser = new(() => new TRequest());

    private readonly Method<TRequest, TResponse> _method;
    private readonly Func<TRequest, CancellationToken, Task<TResponse>>? _unary;
    private readonly Func<IAsyncEnumerable<TRequest>, Func<TResponse, Task>, CancellationToken, Task>? _stream;

    /// <summary>A method with one request and one response.</summary>
    public EtcdMethod(string name, string[] paths, Func<TRequest, CancellationToken, Task<TResponse>> serve)
        : base(paths) => (_method, _unary) = (Describe(MethodType.Unary, name), serve);

    /// <summary>A method with a stream of responses.</summary>
    public EtcdMethod(
        string name, string[] paths,
        Func<IAsyncEnumerable<TRequest>, Func<TResponse, Task>, CancellationToken, Task> serve)
        : base(paths) => (_method, _stream) = (Describe(MethodType.DuplexStreaming, name), serve);

    /// <inheritdoc/>
    public override void Bind(ServiceMethodProviderContext<EtcdMethods> grpc, Admission admission)
    {
        if (_unary is { } unary)
        {
            grpc.AddUnaryMethod(_method, [], async (_, request, call) =>
            {
                await admission.CheckAsync(call.GetHttpContext());
                return await unary(request, call.CancellationToken);
            });
            return;
        }

        grpc.AddDuplexStreamingMethod(_method, [], (_, requests, responses, call) => admission.RunStreamAsync(
            call.GetHttpContext(),
            async cancellation =>
            {
                // Some clients wait for the headers before they send a request.
                await call.WriteResponseHeadersAsync([]);
                await _stream!(ReadAsync(requests, cancellation), responses.WriteAsync, cancellation);
            }));
    }

    /// <inheritdoc/>
    public override async Task ServeAsync(JsonCall call, Admission admission)
    {
        if (_unary is null)
        {
            await admission.RunStreamAsync(
                call.Http,
                cancellation =>
                    _stream!(call.ReadAllAsync<TRequest>(cancellation), call.WriteResultAsync, cancellation));
            return;
        }

        var request = await call.ReadOneAsync<TRequest>();
        await admission.CheckAsync(call.Http);
        await call.WriteAsync(await _unary(request, call.Http.RequestAborted));
    }

    private static async IAsyncEnumerable<TRequest> ReadAsync(
        IAsyncStreamReader<TRequest> requests, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (await requests.MoveNext(cancellation)) yield return requests.Current;
    }

    private static Method<TRequest, TResponse> Describe(MethodType type, string name) => new(
        type, name.Split('/')[0], name.Split('/')[1],
        Marshallers.Create<TRequest>((_, _) => throw new NotSupportedException(), Parse),
        Marshallers.Create<TResponse>(Serialize, _ => throw new NotSupportedException()));

    private static TRequest Parse(DeserializationContext context)
    {
        try
        {
            return Parser.ParseFrom(context.PayloadAsReadOnlySequence());
        }
        catch (InvalidProtocolBufferException e)
        {
            throw EtcdErrors.Other(StatusCode.Internal, $"the request is malformed: {e.Message}");
        }
    }

    private static void Serialize(TResponse message, SerializationContext context)
    {
        context.SetPayloadLength(message.CalculateSize());
        message.WriteTo(context.GetBufferWriter());
        context.Complete();
    }
}
