using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace RecoverKV.Server.Web;

/// <summary>The gRPC methods of a port. All others answer UNIMPLEMENTED. Thread-safe once all are added.</summary>
/// <param name="otherService">What the caller of an unknown service is told, as it may have chosen the wrong
/// port.</param>
internal sealed class GrpcRoutes(string otherService)
{
    private readonly Dictionary<string, Func<GrpcCall, Task>> _methods = [];

    /// <summary>Whether a request is a gRPC call.</summary>
    public static bool IsGrpc(HttpRequest request) =>
        HttpProtocol.IsHttp2(request.Protocol) && HttpMethods.IsPost(request.Method)
        && request.ContentType is { } type && type.StartsWith(GrpcCall.ContentType, StringComparison.OrdinalIgnoreCase)
        && type.AsSpan(GrpcCall.ContentType.Length) is [] or ['+' or ';', ..];

    /// <summary>Adds a method.</summary>
    /// <param name="name">Its service and name, as in <c>grpc.health.v1.Health/Check</c>.</param>
    /// <param name="run">Runs a call, by way of <see cref="RpcCall.RunAsync"/>.</param>
    public void Add(string name, Func<GrpcCall, Task> run) => _methods.Add($"/{name}", run);

    /// <summary>Serves a call to its end.</summary>
    public Task ServeAsync(GrpcCall call) => _methods.TryGetValue(call.Http.Request.Path.Value ?? "", out var run)
        ? run(call)
        : call.RunAsync(_ => throw RpcCall.Error(StatusCode.Unimplemented, Unknown(call.Http.Request.Path)));

    private string Unknown(PathString called)
    {
        var path = called.Value ?? "";
        var service = path[..(path.LastIndexOf('/') + 1)];
        return _methods.Keys.Any(method => method.StartsWith(service, StringComparison.Ordinal))
            ? "this method is not implemented"
            : $"unknown service; {otherService}";
    }
}
