using System.Net;
using Microsoft.AspNetCore.Http;
using RecoverKV.Server.Spaces.Fronts;

namespace RecoverKV.Specs.Spaces;

/// <summary>Which client a node counts a call for that another node has passed on.</summary>
public sealed class ForwardedCallSpec
{
    [Fact]
    public void The_connections_behind_one_tunnel_are_separate_clients()
    {
        Assert.Equal(ClientOf(HeaderOf("first")), ClientOf(HeaderOf("first")));
        Assert.NotEqual(ClientOf(HeaderOf("first")), ClientOf(HeaderOf("second")));
    }

    [Fact]
    public void A_call_without_a_connection_counts_for_its_address() =>
        Assert.Equal("127.0.0.2", ClientOf($"{Guid.Empty:N} Etcd 127.0.0.2 http -"));

    private static string HeaderOf(string connection) => ForwardedCall.Describe(
        Guid.Empty, SpaceApi.Etcd,
        new DefaultHttpContext { Connection = { Id = connection, RemoteIpAddress = IPAddress.Loopback } });

    private static string ClientOf(string header)
    {
        var http = new DefaultHttpContext { Connection = { Id = "tunnel" } };
        http.Request.Headers[ForwardedCall.Header] = header;
        ForwardedCall.Apply(http);
        return http.Connection.Id;
    }
}
