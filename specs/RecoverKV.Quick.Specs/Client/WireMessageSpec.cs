using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

namespace RecoverKV.Specs.Client;

public sealed class WireMessageSpec
{
    private static WireMessage Of(string hex) => new(Convert.FromHexString(string.Concat(hex.Split())));

    [Fact]
    public void An_absent_field_has_its_default_value()
    {
        var message = Of("0800");

        Assert.True(message.Has(1));
        Assert.False(message.Has(2));
        Assert.Equal((0L, "", Guid.Empty), (message.Int(2), message.String(2), message.Id(2)));
        Assert.Null(message.Message(2, ClusterCodec.DecodeView));
        Assert.Empty(message.Ints(2));
    }

    [Fact]
    public void Fields_may_come_in_any_order_and_among_unknown_ones()
    {
        // Fields 2, 1, 32, 2 and 1.
        var message = Of("1005 0801 800209 1006 0802");

        Assert.Equal(2, message.Int(1));
        Assert.Equal([5L, 6L], message.Ints(2));
    }

    // The bytes of a write go to replicas of the previous release, which refuse such a value.
    [Fact]
    public void A_malformed_value_is_refused_even_if_a_later_one_replaces_it()
    {
        Assert.Throws<FormatException>(() => Of("0A00 0801").Int(1));
        Assert.Throws<FormatException>(() => Of("0A01FF 0A0161").String(1));
        Assert.Throws<FormatException>(() => Of("0863 0801").Enum<AccessAction>(1));
        Assert.Throws<FormatException>(() => Of("0A0108 0A00").Message(1, AccessCodec.DecodePermission));
    }

    [Fact]
    public void A_list_beyond_its_limit_is_refused_before_any_item_is_decoded()
    {
        var decoded = 0;

        Assert.Throws<FormatException>(() => Of("0A00 0A00 0A00").Messages(1, _ => ++decoded, limit: 2));
        Assert.Equal([1, 2], Of("0A00 0A00").Messages(1, _ => ++decoded, limit: 2));
    }
}
