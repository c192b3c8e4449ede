using System.Text;
using System.Text.Json.Nodes;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using static RecoverKV.Client.PoolCommand;

namespace RecoverKV.Specs.Spaces;

/// <summary>The JSON that released clients send and released nodes read. It must never change.</summary>
public sealed class PoolWireSpec
{
    private const string Restore = "'space':'a','spaceId':ID,'options':{'replicas':2},'administrator':'u',"
        + "'passwordHash':'AQ==','isForced':true,'erases':true,'bump':5,'fileBytes':6";

    private static readonly Guid Id = Guid.AllBitsSet;
    private static readonly Choices Chosen = new(new SpaceOptions { Replicas = 2 }, "u", [1]);

    private static readonly BeginRestore Begin = new("a", Chosen)
    {
        SpaceId = Id,
        IsForced = true,
        Erases = true,
        Bump = 5,
        KeepsLeases = true,
        FileBytes = 6,
    };

    private static readonly (PoolCommand Command, int Action, string Fields)[] Forms =
    [
        (new List(), 0, ""),
        (new List("a"), 0, "'space':'a'"),
        (new Create("a", Chosen) { SpaceId = Id }, 1,
            "'space':'a','spaceId':ID,'options':{'replicas':2},'administrator':'u','passwordHash':'AQ=='"),
        (new Update("a", new() { QuotaBytes = 1, EtcdPort = 0, RateLimit = 3, UserRateLimit = 4 }), 2,
            "'space':'a','options':{'quotaBytes':1,'etcdPort':0,'rateLimit':3,'userRateLimit':4}"),
        (new Move("a", "n", "m"), 3, "'space':'a','node':'n','to':'m'"),
        (new Delete("a", Erases: true) { Store = "3f" }, 4, "'space':'a','store':'3f','erases':true"),
        (new Abandon("a", Id), 4, "'space':'a','spaceId':ID"),
        (new Drain("n"), 5, "'node':'n'"),
        (new Undrain("n"), 6, "'node':'n'"),
        (new Rebalance(), 7, ""),
        (Begin, 8, Restore),
        (new Upload("a", Id, 7, [1]), 9, "'space':'a','spaceId':ID,'data':'AQ==','offset':7"),
        (new FinishRestore(Begin), 10, Restore),
        (new PoolCommand.Backup("a", "n", [1]), 11, "'space':'a','node':'n','data':'AQ=='"),
        (new CheckStop(["n"]), 12, "'nodes':['n']"),
        (new Vacate(["n"], IsLasting: true), 13, "'nodes':['n'],'isLasting':true"),
        (new Rescue("a") { SpaceId = Id, Bump = 5 }, 14, "'space':'a','spaceId':ID,'bump':5"),
        (new Adopt("a") { SpaceId = Id, NewName = "b" }, 15, "'space':'a','spaceId':ID,'to':'b'"),
        (Begin with { Replaces = true, Store = "3f" }, 16, $"{Restore},'store':'3f'"),
        (new Delete("a", Erases: true, IfArchived: true), 17, "'space':'a','erases':true"),
        (new Undo("a", true, Id) { SpaceId = Id }, 18, "'space':'a','spaceId':ID,'isForced':true,'displaces':ID"),
        (new FindCopies("a", ["n"]) { Store = "3f" }, 20, "'space':'a','nodes':['n'],'store':'3f'"),
    ];

    [Fact]
    public void Every_command_has_its_released_form()
    {
        Assert.Empty(typeof(PoolCommand).GetNestedTypes()
            .Where(type => type.IsSealed && type.IsSubclassOf(typeof(PoolCommand)))
            .Except(Forms.Select(form => form.Command.GetType())));
        Assert.All(Forms, form => AssertForm(form.Command, $"'action':{form.Action},{form.Fields}"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(0L)]
    [InlineData(5L)]
    public void A_bump_that_is_absent_or_zero_arrives_as_such(long? bump)
    {
        var restore = new BeginRestore("a") { Bump = bump, RestoresUsers = true };
        var undo = new Undo("a") { Bump = bump, RestoresUsers = true };

        Assert.Equal(restore, PoolWire.Decode(PoolWire.Encode(restore)));
        Assert.Equal(undo, PoolWire.Decode(PoolWire.Encode(undo)));
    }

    // A node of 0.5.0 heeds isDryRun for the actions 2, 3, 5, 6, 7 and 13 only, and does not know 20.
    [Fact]
    public void A_dry_run_has_a_form_that_no_released_node_carries_out() => Assert.All(Forms, form => AssertForm(
        form.Command with { IsDryRun = true },
        form.Action is 2 or 3 or 5 or 6 or 7 or 13 or 20
            ? $"'action':{form.Action},'isDryRun':true,{form.Fields}"
            : $"'action':19,'planned':{form.Action},{form.Fields}"));

    [Theory]
    [InlineData("'action':99", SpaceError.NeedsUpgrade)]
    [InlineData("'action':19", SpaceError.NeedsUpgrade)]
    [InlineData("'action':19,'planned':19", SpaceError.NeedsUpgrade)]
    [InlineData("'action':9,'offset':-1", SpaceError.Invalid)]
    [InlineData("'action':'drain'", SpaceError.Invalid)]
    public void An_unknown_or_malformed_command_is_refused(string fields, SpaceError reason) =>
        Assert.Equal(reason, Assert.Throws<SpaceException>(() => PoolWire.Decode(Json(fields))).Reason);

    private static void AssertForm(PoolCommand command, string fields)
    {
        var decoded = PoolWire.Decode(Json(fields));
        Assert.IsType(command.GetType(), decoded);
        Assert.Equal(FieldsOf(Json(fields)), FieldsOf(PoolWire.Encode(command with { Token = Id })));
        Assert.Equal(FieldsOf(Json(fields)), FieldsOf(PoolWire.Encode(decoded)));
    }

    private static byte[] Json(string fields) => Encoding.UTF8.GetBytes(
        $"{{'token':ID,{fields.TrimEnd(',')}}}".Replace("ID", $"'{Id}'", StringComparison.Ordinal).Replace('\'', '"'));

    // An absent field means its default.
    private static string FieldsOf(byte[] json) => string.Join(',', JsonNode.Parse(json)!.AsObject()
        .Where(pair => $"{pair.Value}" is not ("0" or "false") && $"{pair.Value}" != $"{Guid.Empty}")
        .Select(pair => $"{pair.Key}:{pair.Value!.ToJsonString()}").Order(StringComparer.Ordinal));
}
