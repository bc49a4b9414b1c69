package scale

import "math"

// solve fits the Universal Scalability Law to points by least squares, with parameters that are not negative. If the
// unconstrained optimum has a negative parameter, that parameter is zero in the constrained one. So it fits the law
// with each subset of the parameters, which needs no solver with constraints.
func solve(points []Point) Law {
	best, least := Law{}, math.Inf(1)
	for _, free := range [][3]bool{{true, true, true}, {true, true, false}, {true, false, true}, {true, false, false}} {
		l := leastSquares(points, free)
		if l.Sigma < 0 || l.Kappa < 0 {
			continue
		}
		if sum := squaredError(points, l); sum < least {
			best, least = l, sum
		}
	}
	return best
}

// squaredError returns the sum of squared errors, infinity if the law is undefined between the points.
func squaredError(points []Point, l Law) (sum float64) {
	for _, p := range points {
		if l.denominator(p.N) <= 0 {
			return math.Inf(1)
		}
		d := p.X - l.At(p.N)
		sum += d * d
	}
	return sum
}

// The Levenberg-Marquardt algorithm ends when a step reduces the sum by less than this share, or after this many steps.
const (
	smallGain = 1e-14
	maxSteps  = 200
)

// leastSquares minimizes the squared error by the Levenberg-Marquardt algorithm. Only the parameters that are
// set in free vary; the others are zero.
func leastSquares(points []Point, free [3]bool) Law {
	l := initialLaw(points, free)
	sum, damping := squaredError(points, l), 1e-3
	for range maxSteps {
		step, ok := marquardtStep(points, l, free, damping)
		next := Law{l.Lambda + step[0], l.Sigma + step[1], l.Kappa + step[2]}
		to := squaredError(points, next)
		if !ok || !(to <= sum) {
			if damping *= 10; damping > 1e12 {
				break
			}
			continue
		}
		gain := sum - to
		l, sum, damping = next, to, damping/10
		if gain <= smallGain*sum {
			break
		}
	}
	return l
}

// initialLaw returns the start of the iteration: a law without contention, or with some if that is free,
// through the mean of the points.
func initialLaw(points []Point, free [3]bool) Law {
	l := Law{Lambda: 1}
	if free[1] {
		l.Sigma = 0.1
	}
	if free[2] {
		most := 1.0
		for _, p := range points {
			most = max(most, p.N)
		}
		l.Kappa = 0.1 / (most * most)
	}
	var above, below float64
	for _, p := range points {
		above += p.X * l.At(p.N)
		below += l.At(p.N) * l.At(p.N)
	}
	l.Lambda = above / below
	return l
}

// marquardtStep returns the next step from l: the solution of (JᵀJ + damping diag(JᵀJ)) step = Jᵀr, where J has
// the derivatives of the law and r the residuals. ok is false if the equations are singular.
func marquardtStep(points []Point, l Law, free [3]bool, damping float64) (step [3]float64, ok bool) {
	var a [3][4]float64
	for _, p := range points {
		d := l.denominator(p.N)
		j := [3]float64{p.N / d, -l.Lambda * p.N * (p.N - 1) / (d * d), -l.Lambda * p.N * p.N * (p.N - 1) / (d * d)}
		r := p.X - l.At(p.N)
		for i := range j {
			for k := range j {
				a[i][k] += j[i] * j[k]
			}
			a[i][3] += j[i] * r
		}
	}
	for i := range a {
		if a[i][i] *= 1 + damping; !free[i] {
			a[0][i], a[1][i], a[2][i], a[i] = 0, 0, 0, [4]float64{}
			a[i][i] = 1
		}
	}
	return solveLinear(a)
}

// solveLinear solves three linear equations by Gaussian elimination. The last column has the right-hand sides. ok is
// false if the equations are singular.
func solveLinear(a [3][4]float64) (x [3]float64, ok bool) {
	for i := range a {
		pivot := i
		for k := i + 1; k < len(a); k++ {
			if math.Abs(a[k][i]) > math.Abs(a[pivot][i]) {
				pivot = k
			}
		}
		if a[i], a[pivot] = a[pivot], a[i]; a[i][i] == 0 {
			return x, false
		}
		for k := i + 1; k < len(a); k++ {
			f := a[k][i] / a[i][i]
			for c := i; c < 4; c++ {
				a[k][c] -= f * a[i][c]
			}
		}
	}
	for i := len(a) - 1; i >= 0; i-- {
		x[i] = a[i][3]
		for k := i + 1; k < len(a); k++ {
			x[i] -= a[i][k] * x[k]
		}
		x[i] /= a[i][i]
	}
	return x, true
}
