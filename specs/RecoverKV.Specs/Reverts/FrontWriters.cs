using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Akka.Actor;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Server;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Host.Original;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Reverts;

/// <summary>Puts keys through each front of a node, as the user that is named after the front.</summary>
internal sealed class FrontWriters(RecoverKvServer node, RecoverKvClient native, ICanTell actors) : IDisposable
{
    public const string Settings = """
        recoverkv {
          http { enabled = on, console = read-write }
          actors { enabled = on, user = actors }
          grpc { enabled = on, user = original }
          grpc.servers = ["node1@localhost:1", "node2@localhost:2", "node3@localhost:3"]
        }
        """;

    public static readonly string[] Users = ["native", "etcd", "json", "original", "actors", "console"];

    private readonly EtcdClient _etcd = new(new Uri(node.EtcdUrl!).Port);
    private readonly OriginalClient _original = new(new Uri(node.GrpcUrl!).Port, $"{Guid.NewGuid()}", "127.0.0.1");
    private readonly HttpClient _console = new() { BaseAddress = new Uri(node.HttpUrl!) };
    private string _token = "";

    public async Task LoginAsync()
    {
        _token = await _etcd.LoginAsync("etcd", Password);
        _etcd.Http.DefaultRequestHeaders.TryAddWithoutValidation(
            "Authorization", await _etcd.LoginAsync("json", Password));
        Assert.Equal(Answer.Ok(0), await _original.InitAsync("localhost:1", "localhost:2", "localhost:3"));
        var login = await PostAsync(_console, "/console/api/login", new { name = "console", password = Password });
        _console.DefaultRequestHeaders.Add(ConsoleLogins.TokenHeader, $"{login["token"]}");
    }

    /// <summary>A put may fail during a fail-over. The caller learns from its watch what was written.</summary>
    public async Task TryPutAsync(string user, string key, string value)
    {
        try
        {
            Task put = user switch
            {
                "native" => native.PutAsync(key, value),
                "etcd" => _etcd.With(_token).PutAsync(key, value),
                "json" => PostAsync(_etcd.Http, "/v3/kv/put", new { key = Bytes(key), value = Bytes(value) }),
                "original" => _original.SetAsync(key, value),
                "actors" => actors.Ask(new Put(key, value), TimeSpan.FromMinutes(1)),
                _ => PostAsync(
                    _console, "/console/api/put", new { key, value = Bytes(value), modRevision = await ReadAsync() }),
            };
            await put;
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
        {
            // The other fronts report this in their response.
        }

        async Task<long> ReadAsync() => (await native.RangeAsync(KeyRange.Only(key))).Items.Sum(i => i.ModRevision);
    }

    public void Dispose()
    {
        _etcd.Dispose();
        _original.Dispose();
        _console.Dispose();
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static async Task<JsonNode> PostAsync(HttpClient http, string path, object request)
    {
        using var response = await http.PostAsJsonAsync(path, request);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }
}
