using System.Runtime.InteropServices;
using RecoverKV.Actors.Protocol.Pace;

namespace RecoverKV.Actors.Protocol;

/// <summary>The replicas that a sequencer knows in one view: the in-sync members, and every other replica that has
/// acknowledged something. Not thread-safe.</summary>
internal sealed class FollowerSet
{
    private readonly ProtocolContext _context;
    private readonly View _view;
    private readonly List<FollowerProgress> _all;
    private readonly Dictionary<NodeId, FlowWindow> _flows;

    /// <summary>At the activation of a view, each in-sync member has all entries below its first uid.</summary>
    public FollowerSet(ProtocolContext context, View view, FollowerSet? previous)
    {
        (_context, _view, _flows) = (context, view, previous?._flows ?? []);
        InSync = [.. view.Members.Where(view.IsInSync).Select(member => NewFollower(member, isInSync: true))];
        foreach (var follower in InSync)
            follower.Acknowledged(context.Now, view.FirstUid.Previous, view.FirstUid.Previous);
        _all = [.. InSync];
        Own = Find(context.Self)
            ?? throw new InvariantViolationException($"{context.Self} leads {view} without being in-sync");
    }

    /// <summary>All of them.</summary>
    public ReadOnlySpan<FollowerProgress> All => CollectionsMarshal.AsSpan(_all);

    /// <summary>The in-sync members, this node's replica included.</summary>
    public FollowerProgress[] InSync { get; }

    /// <summary>This node's replica.</summary>
    public FollowerProgress Own { get; }

    /// <summary>R4: every in-sync member has all entries up to this uid on disk.</summary>
    public Uid HeldByAll
    {
        get
        {
            var held = Own.Contiguous;
            foreach (var follower in InSync) held = Uid.Min(held, follower.Contiguous);
            return held;
        }
    }

    /// <summary>R8: a majority of the members has all entries up to this uid on disk.</summary>
    public Uid HeldByMajority
    {
        get
        {
            var held = Uid.Zero;
            foreach (var follower in All)
            {
                var holders = 0;
                foreach (var other in All)
                    if (other.Contiguous >= follower.Contiguous && _view.HasMember(other.Member)) holders++;
                if (holders >= _view.Majority) held = Uid.Max(held, follower.Contiguous);
            }

            return held;
        }
    }

    /// <summary>Whether a replica has been heard that is neither in-sync nor an observer.</summary>
    public bool HasLearner => _all.Exists(follower => !follower.IsInSync && !_view.HasObserver(follower.Member.Node));

    /// <summary>R12: the peer protocol versions that have been reported.</summary>
    public (NodeId Node, int Version)[] Versions =>
        [.. _all.Where(follower => follower.Version > 0).Select(follower => (follower.Member.Node, follower.Version))];

    /// <summary>The other in-sync members that are out of space.</summary>
    public MemberShortage[] Shortages => Array.Exists(InSync, static f => f.Lacks != Lack.None)
        ? [.. InSync.Where(f => f.Lacks != Lack.None).Select(f => new MemberShortage(f.Member.Node, f.Lacks))]
        : [];

    /// <summary>The progress of a replica; null if it is not known.</summary>
    public FollowerProgress? Find(MemberId member)
    {
        foreach (var follower in All)
            if (follower.Member == member) return follower;
        return null;
    }

    /// <summary>The latest incarnation of a node that is known; null if none is.</summary>
    public FollowerProgress? Latest(NodeId node) => _all.FindLast(follower => follower.Member.Node == node);

    /// <summary>The progress of a replica that has just been heard from.</summary>
    public FollowerProgress FindOrAdd(MemberId member) => Find(member) ?? Add(member);

    private FollowerProgress Add(MemberId member)
    {
        // Of a node that lost its data repeatedly, only the latest incarnation may still become a member.
        _all.RemoveAll(follower => follower.Member.Node == member.Node && !_view.HasMember(follower.Member));
        _all.Add(NewFollower(member, isInSync: false));
        return _all[^1];
    }

    /// <summary>R18: forgets the replicas outside the in-sync set that have been silent for this long.</summary>
    public void ForgetSilent(TimeSpan limit) => _all.RemoveAll(f => !f.IsInSync && _context.Now - f.HeardAt > limit);

    /// <summary>A copy of each replica's contiguous uid.</summary>
    public Dictionary<MemberId, Uid> Progress() => _all.ToDictionary(f => f.Member, f => f.Contiguous);

    private FollowerProgress NewFollower(MemberId member, bool isInSync) =>
        new(member, isInSync, _context.Now, CollectionsMarshal.GetValueRefOrAddDefault(_flows, member.Node, out _)
            ??= new FlowWindow(_context.Options));
}
