using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors.Logs;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Web;
using RecoverKV.Specs.Monitoring;
using RecoverKV.Specs.Spaces;
using Xunit.Sdk;
using BadHttpRequestException = Microsoft.AspNetCore.Http.BadHttpRequestException;
using Option = Google.Protobuf.WellKnownTypes.Option;

namespace RecoverKV.Specs.Fronts;

/// <summary>An exception that a front does not handle is logged, and fails the spec.</summary>
[Collection(nameof(ProcessWide))]
public sealed class FrontErrorsSpec
{
    private readonly string[] _earlier = ReportedErrors.Files();
    private readonly InvalidOperationException _bug = new("an injected bug");
    private readonly ConcurrentQueue<LoggedEvent> _log = [];
    private readonly int _port = Ports.Next();

    private WebPort Port => new("a port", "127.0.0.1", _port, "", _log.Enqueue)
    {
        Protocols = HttpProtocols.Http1,
        MaxConnections = 10,
    };

    [Fact]
    public async Task A_request_that_throws_is_reported_but_not_one_that_violates_HTTP()
    {
        await using var server = new WebServer(Port);
        await server.StartAsync(
            http => throw (http.Request.Path == "/bug" ? _bug : new BadHttpRequestException("")), server);
        using var client = new HttpPort(_port);

        Assert.Equal(HttpStatusCode.BadRequest, (await client.GetAsync("/bad")).Status);
        Assert.Equal(HttpStatusCode.InternalServerError, (await client.GetAsync("/bug")).Status);

        await AssertReportedAsync("GET /bug");
    }

    [Theory]
    [InlineData(10)]
    [InlineData(20_000)]
    public async Task A_response_to_a_client_that_has_just_gone_is_no_error(int size)
    {
        var sent = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = new WebServer(Port);
        await server.StartAsync(async http =>
        {
            await http.Response.StartAsync();
            // Kestrel cancels its own token a moment after the abort.
            http.RequestAborted = CancellationToken.None;
            http.Abort();
            var call = new JsonCall(http, new CallBudget(new(256 * 1024 * 1024, 2560 * 1024)), 1024);
            sent.TrySetResult(await Record.ExceptionAsync(
                () => call.SendAsync(new Option { Name = new string('v', size) })));
        }, server);
        using var client = new HttpPort(_port);

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync("/"));

        Assert.Null(await sent.Task.WaitAsync(Poll.Limit));
    }

    [Fact]
    public async Task A_connection_that_throws_is_reported()
    {
        await using var server = new WebServer(Port with { OnConnection = (_, _) => throw _bug });
        await server.StartAsync(_ => Task.CompletedTask, server);
        using var client = new HttpPort(_port);

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync("/"));

        await AssertReportedAsync("a connection to");
    }

    [Fact]
    public async Task An_actor_of_the_actor_API_that_throws_is_reported()
    {
        await using var pool = await TestPool.StartAsync(1);
        await using var endpoint = await ActorEndpoint.StartAsync(pool.Nodes[0].Server.Store, _log.Enqueue);

        (await endpoint.SystemAsync()).System.ActorOf(Props.Create(() => new Thrower()), "thrower").Tell(_bug);

        await AssertReportedAsync("/user/thrower");
    }

    [Fact]
    public async Task A_task_that_nobody_awaits_is_reported()
    {
        new FrontErrors(_log.Enqueue).Observe("a login", Task.FromException(_bug));

        await AssertReportedAsync("a login");
    }

    private async Task AssertReportedAsync(string work, [CallerMemberName] string spec = "")
    {
        await Poll.UntilAsync(() => !_log.IsEmpty);
        // This also shows that xunit has called the attribute for this spec.
        var failure = Record.Exception(() => new NoFrontErrorsAttribute().After(GetType().GetMethod(spec)!));
        foreach (var file in ReportedErrors.Files().Except(_earlier)) File.Delete(file);

        Assert.Matches($"{work}.*an injected bug", Assert.IsType<FailException>(failure).Message);
        Assert.Matches($"{work}.*an injected bug .5009 EndpointError", LogLines.Text(Assert.Single(_log)));
    }

    private sealed class Thrower : UntypedActor
    {
        protected override void OnReceive(object message) => throw (Exception)message;
    }
}
