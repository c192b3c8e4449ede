using System.Text.Json;
using Akka.Event;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Listener;
using RecoverKV.Host.LocalCluster;

namespace RecoverKV.Specs.Logs;

public sealed class LogLinesSpec
{
    private const string Forged =
        "x\r\n2026-01-01T00:00:00.000Z ERROR A: b\u001b[2J\u0085\u2028\u202e\",\"level\":\"y [1000 NodeFailed]";

    private static readonly LoggedEvent Entry =
        new(LogEvents.PeerUnreachable, "Cannot reach \"b\"", ("peer", "b"), ("count", 3L))
        {
            Time = new DateTime(2026, 1, 2, 3, 4, 5, 678, DateTimeKind.Utc),
            Source = "SocketTransport",
        };

    [Fact]
    public void A_text_line_has_time_level_source_message_and_event() => Assert.Equal(
        "2026-01-02T03:04:05.678Z WARNING SocketTransport: Cannot reach \"b\" [5000 PeerUnreachable]",
        LogLines.Text(Entry));

    [Fact]
    public void A_json_line_also_has_the_node_the_exception_and_the_fields() => Assert.Equal(
        """
        {"time":"2026-01-02T03:04:05.678Z","level":"WARNING","eventId":5000,"eventName":"PeerUnreachable","node":"a",
        "source":"SocketTransport","message":"Cannot reach \"b\"","exception":"System.IO.IOException: no","peer":"b",
        "count":3}
        """.ReplaceLineEndings(""),
        LogLines.Json("a", Entry with { Exception = new IOException("no") }));

    [Fact]
    public void An_event_of_Akka_has_the_id_of_Akka_and_its_own_level()
    {
        var cause = new InvalidOperationException("outer\nline", new IOException("inner"));
        Assert.EndsWith(
            "ERROR LogLinesSpec: text more <- InvalidOperationException: outer line <- IOException: inner [9000 Akka]",
            LogLines.Text(AkkaLog.EntryOf(new Error(cause, "source", typeof(LogLinesSpec), "text\r\nmore"))),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Untrusted_text_cannot_forge_a_line_or_a_property()
    {
        var entry = new LoggedEvent(LogEvents.ConnectionRejected, Forged + '\ud800', ("peer", Forged))
        {
            Source = Forged,
            Exception = new IOException(Forged),
        };
        var (text, json) = (LogLines.Text(entry), LogLines.Json("a", entry));
        Assert.All(
            [text, json, new LogState("a", entry).ToString()],
            line => Assert.DoesNotMatch(@"[\p{Cc}\p{Cf}\p{Zl}]", line));
        Assert.EndsWith("[5004 ConnectionRejected]", text, StringComparison.Ordinal);
        Assert.Equal("WARNING", JsonElement.Parse(json).GetProperty("level").GetString());
        Assert.All([text, json], line => Assert.Null(NodeErrors.In(line)));
    }

    [Fact]
    public void Up_finds_the_reason_why_a_node_is_not_running_in_both_formats()
    {
        const string reason = "Cannot use /data: the disk is full";
        foreach (var type in new[] { LogEvents.NodeFailed, LogEvents.DataDirectoryUnavailable, LogEvents.DiskFull })
        {
            var entry = new LoggedEvent(type, reason) { Source = "RecoverKvNode" };
            Assert.All(
                [LogLines.Text(entry), LogLines.Json("a", entry)],
                line => Assert.Equal(type == LogEvents.DiskFull ? null : reason, NodeErrors.In(line)));
        }
    }

    [Theory]
    [InlineData("Stack overflow.", "Stack overflow.")]
    [InlineData("{\"time\":", "{\"time\":")]
    [InlineData("   at Main()", null)]
    public void Up_takes_other_output_as_the_reason(string line, string? reason) =>
        Assert.Equal(reason, NodeErrors.In(line));
}
