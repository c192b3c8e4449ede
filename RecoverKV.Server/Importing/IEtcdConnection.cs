using Google.Protobuf;

namespace RecoverKV.Server.Importing;

/// <summary>One etcd member. The program implements this, so that the library needs no gRPC client.</summary>
internal interface IEtcdConnection
{
    /// <summary>The endpoint, for messages.</summary>
    string Name { get; }

    /// <summary>The user and password that etcd has accepted; null if it has not checked any.</summary>
    Etcd.Api.AuthenticateRequest? Login { get; }

    /// <summary>Calls a method, such as <c>KV/Range</c>.</summary>
    /// <exception cref="ImportException">The call failed.</exception>
    Task<T> CallAsync<T>(string method, IMessage request, CancellationToken cancellation)
        where T : class, IMessage<T>, new();
}
