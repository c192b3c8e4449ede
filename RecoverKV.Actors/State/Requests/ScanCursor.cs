using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// The position at which a scan resumes. It holds the last key visited, so it is valid on every node.
/// </summary>
internal static class ScanCursor
{
    // The tag distinguishes these cursors from those of older versions, which held a memory position in 12 bytes.
    private static ReadOnlySpan<byte> Tag => "key "u8;

    /// <summary>The cursor that resumes after a key.</summary>
    public static byte[] After(Key key) => [.. Tag, .. key.Bytes.Span];

    /// <summary>The remaining range of a scan; null if its cursor has another format.</summary>
    public static KeyRange? Rest(ScanRequest request)
    {
        if (request.Cursor.IsEmpty) return request.Range;
        return request.Cursor.Span.StartsWith(Tag) && request.Cursor.Length > Tag.Length
            ? request.Range.After(new Key(request.Cursor[Tag.Length..]), request.Reverse)
            : null;
    }
}
