using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Requests;

/// <summary>A reason to refuse a whole request, with the status that each kind of reply has for it.</summary>
internal sealed record RequestRefusal(
    WriteStatus Write, ReadStatus Read, WatchStatus Watch, string? Text = null, AccessError Error = AccessError.None)
{
    public static readonly RequestRefusal NotAlive =
        new(WriteStatus.NotSequencer, ReadStatus.NotAlive, WatchStatus.NotAlive);

    public static readonly RequestRefusal OtherCluster =
        new(WriteStatus.OtherStore, ReadStatus.OtherStore, WatchStatus.OtherStore);

    public static readonly RequestRefusal Busy =
        new(WriteStatus.Busy, ReadStatus.Busy, WatchStatus.Busy, "the key space is busy");

    public static readonly RequestRefusal Limited =
        Busy with { Text = "the key space is busy, or has reached a rate limit, which `recoverkv space set` changes" };

    public bool IsDenial => Read == ReadStatus.Invalid;

    /// <summary>The text for a reply whose status explains every other refusal.</summary>
    public string? DenialText => IsDenial ? Text : null;

    public static RequestRefusal Denied(string text, AccessError error = AccessError.None) =>
        new(WriteStatus.Invalid, ReadStatus.Invalid, WatchStatus.Invalid, text, error);
}
