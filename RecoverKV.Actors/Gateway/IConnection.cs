using Akka.Actor;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>A sender of requests whose principal the node has established.</summary>
internal interface IConnection
{
    /// <summary>Its principal.</summary>
    Principal Principal { get; }

    /// <summary>Where it is, for the log.</summary>
    string From { get; }

    /// <summary>The principal of a sender. Any actor that is no connection is anonymous.</summary>
    static Principal PrincipalOf(IActorRef sender) => (sender as IConnection)?.Principal ?? Principal.Anonymous;

    /// <summary>Where a sender is, for the log.</summary>
    static string OriginOf(IActorRef sender) => (sender as IConnection)?.From ?? "an actor";
}
