using RecoverKV.Server.Etcd.Kv;
using RecoverKV.Server.Etcd.Watches;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd.Api;

internal sealed partial class RangeResponse : IListMessage
{
    /// <summary>Takes the place of <see cref="Kvs"/>, unless this message is a part of another.</summary>
    public KeyList? Keys { get; init; }

    IEncodedList? IListMessage.List => Keys;
}

internal sealed partial class WatchResponse : IListMessage
{
    /// <summary>Takes the place of <see cref="Events"/>.</summary>
    public EventList? Changes { get; set; }

    IEncodedList? IListMessage.List => Changes;
}
