namespace RecoverKV.Actors.Protocol;

/// <summary>R18: what a node knows about itself and its peers, for all its key spaces. It affects only time.</summary>
internal interface INodeLiveness
{
    /// <summary>For how much longer the node counts as alive without a further sign; not positive if it is
    /// silent.</summary>
    TimeSpan AliveFor(NodeId node);

    /// <summary>The longest that the node's spaces have waited for CPU time in the last seconds.</summary>
    TimeSpan LatenessOf(NodeId node);
}
