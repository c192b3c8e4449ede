using Google.Protobuf;

namespace RecoverKV.Server.Etcd.Api;

// What an event remembers for the watches that share it. It must not change once it is sent.
internal sealed partial class Event
{
    public bool IsShared { get; init; }

    public ByteString Binary => field ??= this.ToByteString();

    /// <summary>Its text in the JSON gateway, once that has sent it.</summary>
    public string? Json { get; set; }
}
