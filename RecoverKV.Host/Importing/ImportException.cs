using Grpc.Core;

namespace RecoverKV.Host.Importing;

/// <summary>An import cannot be completed; the message gives the cause.</summary>
internal sealed class ImportException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Whether a smaller response might succeed.</summary>
    public bool IsTooLarge => InnerException is RpcException { StatusCode: StatusCode.ResourceExhausted };
}
