using System.Net;

namespace RecoverKV.Differential.Etcd;

/// <summary>A process that serves etcd's API, with an empty store. Disposing ends it and deletes its data.</summary>
internal interface IEtcdServer : IDisposable
{
    /// <summary>Where it listens.</summary>
    EndPoint Address { get; }
}
