namespace RecoverKV.Actors.Serialization;

/// <summary>The field numbers of the messages in peer.proto. They are part of the wire format.</summary>
internal static class PeerFields
{
    // Every message begins with its header. The epoch follows, except in a control message and in Hello.
    public const int HeaderField = 1, EpochField = 2, ControlField = 2;

    public const int HighestField = HeartbeatAckField.MayRest;

    public static class AppendField
    {
        public const int Committed = 3, Batch = 4;
    }

    public static class AppendedField
    {
        public const int Contiguous = 3, Highest = 4;
    }

    public static class CommitField
    {
        public const int Committed = 3;
    }

    public static class HeartbeatField
    {
        public const int Round = 3, Committed = 4, LeaseRun = 5, LeaseFrom = 6, AgreedAt = 7, AgreedDigest = 8,
            AgreedRound = 9, AgreedSlice = 10, Slice = 11, Version = 12, WantsSurvey = 13, Exclusion = 14,
            OffersShortLease = 15, Rest = 16;
    }

    public static class HeartbeatAckField
    {
        public const int Round = 3, Run = 4, Clock = 5, Contiguous = 6, Highest = 7, CutOff = 8, TicksLate = 9,
            Lacks = 10, MarkAt = 11, MarkDigest = 12, MarkRound = 13, MarkSlice = 14, Version = 15, LeadCost = 16,
            UsesShortLease = 17, MayRest = 18;
    }

    public static class ReadIndexRequestField
    {
        public const int Run = 3, Number = 4, Clock = 5, Lease = 6;
    }

    public static class ReadIndexReplyField
    {
        public const int Run = 3, Number = 4, Index = 5, Clock = 6, Lease = 7;
    }

    public static class ProbeField
    {
        public const int Number = 3, Clock = 4;
    }

    public static class ProbeReplyField
    {
        public const int Number = 3, Clock = 4, Sync = 5, Pause = 6;
    }

    public static class ForwardField
    {
        public const int Writes = 3, Question = 4;
    }

    public static class ForwardReplyField
    {
        public const int Reply = 3;
    }

    public static class FetchField
    {
        public const int Id = 3, RangeFirst = 4, RangeLast = 5;
    }

    public static class EntriesField
    {
        public const int Id = 3, Batches = 4;
    }

    public static class CompactedField
    {
        public const int Id = 3, Checkpoint = 4;
    }

    public static class FetchStateField
    {
        public const int Id = 3, At = 4, After = 5;
    }

    public static class StatePageField
    {
        public const int Id = 3, Chunk = 4;
    }

    public static class HelloField
    {
        public const int Settings = 2;
    }
}
