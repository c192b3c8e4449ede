namespace RecoverKV.Actors.State.Sessions;

/// <summary>R9: the heap that sessions take on this replica, in bytes.</summary>
/// <param name="All">All of it.</param>
/// <param name="Answers">The part that forgetting all responses would free.</param>
/// <param name="Previous">The part of that which holds previous versions.</param>
internal readonly record struct SessionHeap(long All, long Answers, long Previous)
{
    public SessionHeap Plus(SessionHeap other, int sign) =>
        new(All + sign * other.All, Answers + sign * other.Answers, Previous + sign * other.Previous);
}
