using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using RecoverKV.Client.Akka;

namespace RecoverKV.Specs.ActorApi;

/// <summary>The base of specs whose actor system is a plain client of the remote actor API.</summary>
public abstract class ActorApiKit(string settings = "") : TestKit(ConfigOf(settings))
{
    protected static Config ConfigOf(string settings = "") => ConfigurationFactory.ParseString($"""
        akka.loggers = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.test.single-expect-default = 30s
        {settings}
        """).WithFallback(RecoverKvStore.RemoteConfig);

    /// <summary>Asks, and expects a reply of this type.</summary>
    protected static async Task<T> AskAsync<T>(ICanTell store, object request)
    {
        var reply = await store.Ask(request, ServingNode.Limit);
        Assert.True(reply is T, $"Expected {typeof(T).Name}, got {reply}");
        return (T)reply;
    }

    /// <summary>Asks, and expects a refusal for this reason whose message contains the text.</summary>
    protected static async Task RefusedAsync(ICanTell store, object request, FailureReason reason, string text = "")
    {
        var refusal = await AskAsync<NotApplied>(store, request);
        Assert.Equal(reason, refusal.Reason);
        Assert.Contains(text, refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Sends a read until it is answered. Akka.Remote drops messages while it waits to reconnect.</summary>
    protected static async Task ReconnectAsync(ICanTell store)
    {
        using var limit = new CancellationTokenSource(ServingNode.Limit);
        while (true)
        {
            var reply = store.Ask(new Get("reconnect"), ServingNode.Limit);
            if (await Task.WhenAny(reply, Task.Delay(200, limit.Token)) == reply && await reply is ValueRead) return;
            Assert.False(limit.IsCancellationRequested, "The store did not answer again.");
        }
    }
}
