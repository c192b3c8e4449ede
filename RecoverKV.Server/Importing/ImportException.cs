using Grpc.Core;

namespace RecoverKV.Server.Importing;

/// <summary>An import cannot be completed; the message gives the cause.</summary>
internal sealed class ImportException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Whether a smaller response might succeed.</summary>
    public bool IsTooLarge => InnerException is RpcException { StatusCode: StatusCode.ResourceExhausted };

    /// <summary>Whether the user may not make the call.</summary>
    public bool IsDenied =>
        InnerException is RpcException { Status: var status }
        && (status.StatusCode == StatusCode.PermissionDenied || status.Detail == "etcdserver: permission denied");

    /// <summary>Whether etcd has answered with this error.</summary>
    public bool Is(RpcException error) =>
        InnerException is RpcException own && own.Status.Detail == error.Status.Detail;

    /// <summary>Whether the server does not have the method.</summary>
    public bool IsUnimplemented => InnerException is RpcException { StatusCode: StatusCode.Unimplemented };
}
